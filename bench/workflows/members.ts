/** Starts the library processes of the workflows benchmark. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { waitFor } from '../harness/wait.ts'
import type { Member, MemberSettings } from './member.ts'
import { Processes, processCount, timeoutMs } from './processes.ts'

/** Calls `use` once all members have built their indexes. */
export async function withMembers<Result>(
  { heapMb, restore }: { readonly heapMb?: number; readonly restore?: string },
  use: (members: Processes<Member>) => Promise<Result>,
): Promise<Result> {
  const folder = scratchFolder('workflows')
  const port = await freePorts(processCount)
  const secret = randomUUID()
  const members = Object.fromEntries(
    Array.from({ length: processCount }, (_, at) => [`n${at + 1}`, `127.0.0.1:${port + at}`]),
  )
  const processes = new Processes<Member>(
    'member.ts',
    heapMb === undefined ? [] : [`--max-old-space-size=${heapMb}`],
  )
  try {
    await processes.start<MemberSettings>(at => {
      const name = `n${at + 1}`
      return { name, members, secret, restore, port: port + at, data: join(folder, name) }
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
    return await use(processes)
  } finally {
    await processes.stop()
    removeFolder(folder)
  }
}
