/** [ND93] Warns about a link that stays down for longer than a restart takes. */
import { alignedInterval, type LinkStatus } from '@synod/runtime/host'
import type { Log } from '../logging/log.ts'

const everyMs = 1000
export const checksBeforeWarning = 30

export interface Outage {
  checks: number
  loggedReason?: string
}

/** Returns a function that ends the watch. */
export function watchLinks(links: () => readonly LinkStatus[], log: Log): () => void {
  const outages = new Map<string, Outage>()
  return alignedInterval(() => tellNews(links(), outages, log), everyMs).stop
}

/** Logs each reason once, until the link has been up or the reason changes. */
export function tellNews(links: readonly LinkStatus[], outages: Map<string, Outage>, log: Log): void {
  for (const { peer, state, lastClose } of links) {
    if (state === 'connected') {
      outages.delete(peer)
      continue
    }
    const outage = outages.get(peer) ?? { checks: 0 }
    outages.set(peer, outage)
    if (++outage.checks < checksBeforeWarning || lastClose === undefined || outage.loggedReason === lastClose)
      continue
    outage.loggedReason = lastClose
    log('warn', 'no link to a member', { peer, why: lastClose })
  }
}
