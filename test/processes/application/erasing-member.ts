/** A member without definitions. Its argument is a JSON object with `port` and options of `join`. */
import { createServer } from 'node:http'
import { join } from '@synod/library'

const { port, ...options } = JSON.parse(process.argv[2] as string)
const server = createServer().listen(port, '127.0.0.1')
await join({ actors: [], server, ...options })
process.send?.('ready')
