/** Starts the systems of the table benchmark, each with a full table and built indexes. */

import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { startMembers } from '../harness/members.ts'
import { Processes } from '../harness/processes.ts'
import { programsOf } from '../harness/programs.ts'
import { startPostgres } from '../peers/postgres.ts'
import type { Caller, CallerSettings } from './caller.ts'
import { postgresSchema } from './sql.ts'
import { writeIssues } from './synod.ts'
import type { Share } from './workloads.ts'

export interface System {
  readonly name: string
  readonly callers: Processes<Caller>
  /** Of the callers and their servers. */
  readonly pids: readonly number[]
  stop(): Promise<void>
}

export type Setup = Omit<Share, 'at'> & { readonly hasFunctionIndexes: boolean }

export const heapMb = 512
const script = './table/caller.ts'

/** `checkout`: the root folder of the sources. */
export async function startSynod(
  { rows, processes: count, hasFunctionIndexes }: Setup,
  name = 'Synod',
  checkout?: string,
): Promise<System> {
  const folder = scratchFolder('table')
  const [template, restore] = [join(folder, 'template.synod'), join(folder, 'seed.synod')]
  const synod = {
    library: programsOf(checkout).library,
    hasFunctionIndexes,
  }
  const settings = (at: number): object => ({ synod, share: { rows, at, processes: count } })
  const empty = await startMembers<Caller>(script, { count: 1, settings })
  await empty.processes.call(0, 'writeTemplate', template)
  await empty.stop()
  await writeIssues(template, restore, rows)
  const { processes, stop } = await startMembers<Caller>(script, { count, settings, heapMb, restore })
  removeFolder(folder)
  return { name, callers: processes, pids: processes.pids, stop }
}

async function startCallers(
  { rows, processes }: Setup,
  database: { readonly name: string; readonly pids: readonly number[]; stop(): void },
  settings: { readonly sqliteFile: string } | { readonly postgresUrl: string },
): Promise<System> {
  const callers = new Processes<Caller>(script, [`--max-old-space-size=${heapMb}`], processes)
  await callers.start<CallerSettings>(at => ({ ...settings, share: { rows, at, processes } }))
  const pids = [...database.pids, ...callers.pids]
  return { name: database.name, callers, pids, stop: () => callers.stop().then(database.stop) }
}

export function startSqlite(setup: Setup): Promise<System> {
  const folder = scratchFolder('table')
  const database = { name: 'SQLite', pids: [], stop: () => removeFolder(folder) }
  return startCallers(setup, database, { sqliteFile: join(folder, 'issues.db') })
}

export async function startPostgresTable(setup: Setup): Promise<System> {
  const database = await startPostgres({ schema: postgresSchema, users: 30, isAlone: setup.processes === 1 })
  return startCallers(setup, database, { postgresUrl: database.url })
}
