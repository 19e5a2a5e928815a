/** Starts the library processes of a benchmark. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import type { JoinOptions } from '../../library/src/index.ts'
import { scratchFolder } from './cleanup.ts'
import { freePorts } from './ports.ts'
import { type Methods, Processes, processCount, timeoutMs } from './processes.ts'
import { waitFor } from './wait.ts'

export interface MemberSettings extends Omit<JoinOptions, 'actors'> {
  readonly port: number
}

export interface MemberOptions {
  readonly heapMb?: number
  readonly restore?: string
  /** The number of members. Default: 3. */
  readonly count?: number
  /** Further settings for the script of each member. */
  settings?(at: number): object
}

/** Calls `use` once all members have built their indexes. */
export async function withMembersOf<Member extends Methods<Member>, Result>(
  script: string,
  options: MemberOptions,
  use: (members: Processes<Member>) => Promise<Result>,
): Promise<Result> {
  const { processes, stop } = await startMembers<Member>(script, options)
  try {
    return await use(processes)
  } finally {
    await stop()
  }
}

/** Resolves once all members have built their indexes. */
export async function startMembers<Member extends Methods<Member>>(
  script: string,
  { heapMb, restore, count = processCount, settings }: MemberOptions,
): Promise<{ readonly processes: Processes<Member>; stop(): Promise<void> }> {
  const folder = scratchFolder('members')
  const port = await freePorts(count)
  const secret = randomUUID()
  const members = Object.fromEntries(
    Array.from({ length: count }, (_, at) => [`n${at + 1}`, `127.0.0.1:${port + at}`]),
  )
  const processes = new Processes<Member>(
    script,
    heapMb === undefined ? [] : [`--max-old-space-size=${heapMb}`, '--expose-gc'],
    count,
  )
  const stop = (): Promise<void> => processes.stop().then(() => removeFolder(folder))
  try {
    await processes.start<MemberSettings>(at => {
      const name = `n${at + 1}`
      return { ...settings?.(at), name, members, secret, restore, port: port + at, data: join(folder, name) }
    })
    for (const address of Object.values(members)) {
      await waitFor(
        `the member at ${address}`,
        timeoutMs,
        async () => {
          const response = await fetch(`http://${address}/_synod/readyz`, {
            headers: { connection: 'close' },
          })
          await response.text()
          return response.ok || undefined
        },
        250,
      )
    }
    return { processes, stop }
  } catch (error) {
    await stop()
    throw error
  }
}
