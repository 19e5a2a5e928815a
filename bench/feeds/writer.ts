/** A process of the feed benchmark: its callers, and a member of Synod or a client of PostgreSQL. */
import type { MemberSettings } from '../harness/members.ts'
import { serve } from '../harness/processes.ts'
import { type Consumer, openFeed, openTrigger, ticketCount } from './sources.ts'

export type WriterSettings = MemberSettings | { readonly postgresUrl: string; readonly polls: boolean }

export interface Writer {
  fill(): Promise<void>
  /** Resolves to the number of updates. */
  update(round: { readonly seconds: number; readonly callers: number }): Promise<number>
  isDrained(): Promise<boolean>
  /** `edits`: by row, the highest value that this process has consumed. */
  report(): Promise<{ readonly updates: number; readonly edits: readonly number[] }>
}

serve<WriterSettings, Writer>(async settings => {
  const edits = new Array<number>(ticketCount).fill(0)
  const consume: Consumer = (id, value) => {
    edits[id] = Math.max(edits[id] ?? 0, value)
  }
  const source =
    'postgresUrl' in settings
      ? openTrigger(settings.postgresUrl, settings.polls ? consume : undefined)
      : await openFeed(settings, consume)
  let updates = 0
  return {
    fill: async () => void (await source.fill()),
    async update({ seconds, callers }) {
      const [before, endMs] = [updates, performance.now() + 1_000 * seconds]
      const call = async (): Promise<void> => {
        for (; performance.now() < endMs; updates++)
          await source.update(Math.floor(Math.random() * ticketCount))
      }
      await Promise.all(Array.from({ length: callers }, call))
      return updates - before
    },
    isDrained: source.isDrained,
    report: async () => ({ updates, edits }),
  }
})
