/** Detects a cluster that cannot make progress: too few nodes answer, or a group has no leader. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { answered, askAll, type NodeAnswer } from '../admin-client/ask-nodes.ts'
import type { FoundCluster } from '../admin-client/find-cluster.ts'
import { summarize } from '../commands/groups.ts'

/** An election takes a second or two. A longer problem does not end by itself. */
const patience = { pollMs: 2_000, giveUpMs: 10_000 } as const

/** Rejects with `Failure` once the cluster has been stuck for `giveUpMs`. Resolves when `signal` aborts. */
export async function whenStuck(
  found: FoundCluster,
  signal: AbortSignal,
  { pollMs, giveUpMs }: { readonly pollMs: number; readonly giveUpMs: number } = patience,
): Promise<void> {
  let fineAt = performance.now()
  while (!signal.aborted) {
    // It rejects only when the signal aborts.
    if (await sleep(pollMs, false, { signal }).catch(() => true)) return
    const why = whyStuck(await askAll<readonly GroupRow[]>(found, '/groups'))
    if (why === undefined) fineAt = performance.now()
    else if (performance.now() - fineAt >= giveUpMs && !signal.aborted) throw new Failure(why)
  }
}

export function whyStuck(responses: readonly NodeAnswer<readonly GroupRow[]>[]): string | undefined {
  const silent = responses.filter(one => 'problem' in one).map(({ id }) => id)
  const who =
    silent.length === 0 ? '' : `: ${silent.join(', ')} ${silent.length === 1 ? 'does' : 'do'} not respond`
  if (answered(responses).length * 2 <= responses.length) return `no majority${who}`
  const alone = summarize(responses).filter(({ leader }) => leader === null)
  return alone.length === 0 ? undefined : `no leader for ${alone.map(({ group }) => group).join(', ')}${who}`
}
