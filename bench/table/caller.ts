/** A process of the table benchmark: its callers, and a member of Synod, SQLite, or a client of PostgreSQL. */
import type { MemberSettings } from '../harness/members.ts'
import { serve } from '../harness/processes.ts'
import { startStallMonitor, stopStallMonitor } from '../harness/stalls.ts'
import { entriesOf, type Table } from './issues.ts'
import { openPostgres, openSqlite } from './sql.ts'
import { openSynod, type SynodSettings } from './synod.ts'
import { type Round, type Share, TableLoad } from './workloads.ts'

export type CallerSettings = { readonly share: Share } & (
  | ({ readonly synod: SynodSettings } & MemberSettings)
  | { readonly sqliteFile: string }
  | { readonly postgresUrl: string }
)

export interface Caller {
  round(round: Round): Promise<Awaited<ReturnType<TableLoad['round']>> & { readonly stallMs: number }>
  verify(): Promise<void>
  /** Stores the first issue, and writes a backup. Only Synod has it. */
  writeTemplate(file: string): Promise<void>
}

function open({
  share: { rows, at },
  ...settings
}: CallerSettings): Promise<Table & { backup?(file: string): Promise<void> }> {
  if ('sqliteFile' in settings) return openSqlite(settings.sqliteFile, rows)
  if ('postgresUrl' in settings) return openPostgres(settings.postgresUrl, at === 0 ? rows : undefined)
  const { synod, ...member } = settings
  return openSynod(synod, member)
}

serve<CallerSettings, Caller>(async settings => {
  const table = await open(settings)
  const load = new TableLoad(table, settings.share)
  return {
    async round(round) {
      await startStallMonitor()
      return { ...(await load.round(round)), stallMs: await stopStallMonitor() }
    },
    verify: () => load.verify(),
    async writeTemplate(file) {
      await table.insert(entriesOf([0], settings.share.rows))
      await table.backup?.(file)
    },
  }
})
