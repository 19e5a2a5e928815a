/** Logs why a link cannot be established, for example because of a wrong secret. */
import type { LinkStatus } from '@synod/runtime/host'
import type { Log } from '../logging/log.ts'

const everyMs = 1000

/** Returns a function that ends the watch. */
export function watchLinks(links: () => readonly LinkStatus[], log: Log): () => void {
  const told = new Map<string, string>()
  const timer = setInterval(() => tellNews(links(), told, log), everyMs)
  return () => clearInterval(timer)
}

/** Logs each reason once, until the link has been up or the reason changes. */
export function tellNews(links: readonly LinkStatus[], told: Map<string, string>, log: Log): void {
  for (const { peer, state, lastClose } of links) {
    if (state === 'connected' || lastClose === undefined) told.delete(peer)
    else if (told.get(peer) !== lastClose) {
      told.set(peer, lastClose)
      log('warn', 'no link to a member', { peer, why: lastClose })
    }
  }
}
