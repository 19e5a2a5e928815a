/**
 * The token that commands on this machine find by themselves (ND12): `~/.synod/ports/8001` has that of the server on this
 * port. Only the user who runs the server can read it.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { withSpareDescriptors } from '@synod/runtime/descriptors'
import { errorMessage } from '@synod/runtime/errors'
import { writeDurably } from './durable-file.ts'
import { codeOf } from './failure.ts'
import { isAlive, type ProcessId, processId } from './process-id.ts'

/** Present if the server accepts TLS. */
interface ServerTls {
  readonly mode?: string
  readonly caFile?: string | undefined
}

/** Present if the server belongs to an application, and accepts connections on a loopback address. */
export interface LocalApplication {
  readonly url: string
  /** The working directory of the process, which identifies its project. */
  readonly cwd: string
}

interface Entry {
  /** The IP address on which it listens. Another user may listen on the same port of another one. Absent before 0.9.0. */
  readonly address?: string
  readonly application?: LocalApplication | undefined
  readonly tls?: ServerTls | undefined
  readonly process: ProcessId
  readonly token: string
}

const folder = (): string => join(homedir(), '.synod', 'ports')
const fileOf = (port: number) => join(folder(), String(port))

/**
 * Returns the function that removes it, as the end of the process does. `tell` gets the reason if there can be none: the
 * server works without it.
 */
export function leaveToken(
  { address, port }: Pick<AddressInfo, 'address' | 'port'>,
  token: string,
  tell: (reason: string) => void,
  tls?: ServerTls,
  application?: LocalApplication,
): () => void {
  const own: Entry = { process: processId(process.pid), address, token, tls, application }
  try {
    mkdirSync(dirname(fileOf(port)), { recursive: true, mode: 0o700 })
    writeDurably(fileOf(port), JSON.stringify(own))
  } catch (error) {
    tell(`commands with --url need --secret-file: ${errorMessage(error)}`)
    return () => undefined
  }
  const remove = () => {
    process.off('exit', remove)
    if (entryOf(port)?.process.pid === process.pid) rmSync(fileOf(port), { force: true })
  }
  process.once('exit', remove)
  return remove
}

/** The server on this port of this machine. Undefined if this user runs none there. */
export function serverAt(port: number): Entry | undefined {
  const entry = entryOf(port)
  // Another user may listen there since that server was killed.
  return entry !== undefined && isAlive(entry.process) ? entry : undefined
}

/** The servers that this user runs on this machine. */
export function localServers(): Entry[] {
  const names = existsSync(folder()) ? readdirSync(folder()) : []
  return names.filter(name => /^\d+$/.test(name)).flatMap(name => serverAt(Number(name)) ?? [])
}

function entryOf(port: number): Entry | undefined {
  try {
    return JSON.parse(withSpareDescriptors(() => readFileSync(fileOf(port), 'utf8'))) as Entry
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}
