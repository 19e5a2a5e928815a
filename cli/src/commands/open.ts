/** `cluster open`: the dashboard's pages on a saved recording, of a cluster or of a simulation. */
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { firstPort } from '@synod/cluster/config/schema.ts'
import { dashboardFolder } from '@synod/cluster/launcher/data/data-folder.ts'
import { tryPort } from '@synod/cluster/launcher/port.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { savedBlocks } from '../admin-client/recorded-file.ts'
import { within } from '../program/arguments.ts'
import type { CommandDefinition } from '../program/command.ts'
import { print } from '../program/output.ts'
import { serveDashboard } from '../program/serve-dashboard.ts'

interface Options {
  readonly port?: number
}

const host = '127.0.0.1'
/** A cluster on this machine may have the first ones. */
const triedPorts = 50

export const open: CommandDefinition = {
  examples: ['open slow.rec', 'open seed-7.rec --port 9000'],
  define(command) {
    command
      .argument('<file>', 'recording saved by `record` or `sim --record`')
      .option(
        '--port <port>',
        `port to listen on (default: the first free one from ${firstPort})`,
        within(1, 65_535),
      )
      .action((file: string, options: Options) => act(resolve(file), options))
  },
}

async function act(recording: string, options: Options): Promise<void> {
  // Throws `Failure` if it cannot be read.
  savedBlocks(recording)
  const port = options.port ?? (await freePort())
  const data = mkdtempSync(join(tmpdir(), 'synod-open-'))
  const secretFile = join(data, 'secret')
  writeFileSync(secretFile, randomBytes(32).toString('hex'), { mode: 0o600 })
  const place = { listen: { host, port }, data: dashboardFolder(data) }
  await serveDashboard({
    settings: { ...place, launcher: undefined, nodes: [], recording, secretFile, tokenFile: undefined },
    data,
    ready: link => print(`Serving ${basename(recording)} at ${link}\nPress Ctrl-C to stop.`),
    ended: () => rmSync(data, { recursive: true, force: true }),
  })
}

async function freePort(): Promise<number> {
  for (let port = firstPort; port < firstPort + triedPorts; port++) {
    try {
      await tryPort(host, port)
      return port
    } catch (error) {
      if (!(error instanceof Failure)) throw error
    }
  }
  throw new Failure(`no free port found from ${firstPort}; choose one with --port`)
}
