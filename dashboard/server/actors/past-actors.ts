/**
 * The actors that worked in the second before a past moment. Nobody records their states, and how many messages waited.
 */
import type { RecordingEntry } from '@synod/cli/edge'
import { type ActorSeen, timesOf } from './actors.ts'
import { type ActorWork, NodeWork } from './node-work.ts'

/** `entries`: of one second, in the order of time. */
export function pastActors(entries: readonly RecordingEntry[]): readonly ActorSeen[] {
  const lives = new Map<string, NodeWork>()
  for (const entry of entries) {
    const work = lives.get(entry.process) ?? new NodeWork()
    lives.set(entry.process, work)
    work.add(entry)
  }
  return [...lives.values()].flatMap(life =>
    Array.from(life.take(), ([address, work]) => seenIn(address, work)),
  )
}

function seenIn(address: string, work: ActorWork): ActorSeen {
  const [node = '', type = '', ...name] = address.split('/')
  const handled = work.tookMs.length
  return {
    node,
    type,
    id: [type, ...name].join('/'),
    status: 'running',
    mailbox: 0,
    restarts: 0,
    lastError: undefined,
    handled,
    perSecond: handled,
    ...timesOf(work),
  }
}
