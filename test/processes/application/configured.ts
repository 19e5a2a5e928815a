/** A library member that takes its options from a configuration file of ../nodes.fixture.ts. */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { resolve } from 'node:path'
import { splitEndpoint } from '../../../cluster/src/config/endpoint.ts'
import { join } from '../../../library/src/index.ts'

const file = process.argv[2] ?? ''
const { node: name, members, later, data, secretFile } = JSON.parse(readFileSync(file, 'utf8'))
const secret = readFileSync(resolve(file, '..', secretFile), 'utf8').trim()
const server = createServer((_, response) => response.writeHead(404).end())
const app = await join({ actors: [], name, members, later, data, secret, server, deadlineMs: 60_000 })
server.listen(splitEndpoint(members[name] ?? later[name]))
process.once('SIGTERM', () => app.leave().then(() => process.exit()))
