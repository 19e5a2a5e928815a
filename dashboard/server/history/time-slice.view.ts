/** The view `closeup`: the messages and commits of a time slice, from the flight recorders. */
import { type RecordingEntry, subjectOf } from '@synod/cli/edge'
import type { ReplicaSetView } from '@synod/cli/overview'
import {
  entriesOf,
  groupOf,
  type MessageKind,
  messageKinds,
  type ReplicaVotes,
  type SliceMessage,
  type TimeSlice,
  timeSliceOf,
} from '@synod/cluster/recording'
import { z } from 'zod'
import { maxDetailBytes, recordedBy } from '../cluster/recorded.ts'
import { createYielder } from '../traces/yield.ts'
import { Unreadable, view } from '../views/view.ts'
import { longCommits, maxCommitMs } from './long-commits.ts'

const maxMessages = 2_000
const maxSliceMs = 20_000
/** A message may be in flight at either end. */
const marginMs = 500
/** Nodes archive their traces within this time. */
const settledMs = 10_000

/** Over HTTP: `a,b`. */
const list = z.union([z.array(z.string()), z.string().transform(text => text.split(',').filter(Boolean))])
const timestamp = z.coerce.number().nonnegative()

export interface TimeSliceView extends TimeSlice {
  readonly fromMs: number
  readonly toMs: number
  /** More records may still arrive. */
  readonly isNew: boolean
}

export const closeup = view({
  query: z.strictObject({
    from: timestamp,
    to: timestamp,
    /** Default: all. */
    groups: list.optional(),
    kinds: list
      .pipe(z.array(z.enum(messageKinds)))
      .default(messageKinds.filter(kind => kind !== 'heartbeats')),
  }),
  everyMs: 4_000,
  isFinal: ({ isNew }: TimeSliceView) => !isNew,
  async read({ from, to, groups, kinds }, { cluster, eventLogs }): Promise<TimeSliceView> {
    if (to <= from) throw new Unreadable(400, '`from` must be before `to`')
    if (to - from > maxSliceMs)
      throw new Unreadable(400, `messages are available for ranges of up to ${maxSliceMs / 1_000} s`)
    const { nodes, replicaSets = {} } = await cluster.overview()
    const recorded = await recordedBy(cluster)
    const around = { fromMs: from - marginMs, toMs: to + marginMs }
    const [node = ''] = Object.keys(nodes)
    const { blocks } = await recorded.blocks({ node, ...around }, maxDetailBytes)
    const { entries, clocks } = entriesOf(blocks, around)
    const urls = Object.entries(nodes).map(([id, { url }]) => ({ id, url }))
    const commits = await longCommits(
      await eventLogs.notesBetween(urls, from, to + maxCommitMs),
      { fromMs: from, toMs: to },
      marginMs,
      async second => (await (await recordedBy(cluster, second.node)).blocks(second, maxDetailBytes)).blocks,
    )
    function* all(): Iterable<RecordingEntry> {
      yield* entries
      yield* commits
    }
    const query = {
      fromMs: from,
      toMs: to,
      kinds: new Set(kinds),
      maxMessages,
      kindOf,
      ...(groups !== undefined && { groups: new Set(groups) }),
      replicaSets: Object.fromEntries(Object.entries(replicaSets).map(([name, set]) => [name, votesIn(set)])),
    }
    const slice = await timeSliceOf(all(), clocks, query, createYielder())
    return { fromMs: from, toMs: to, ...slice, isNew: Date.now() - to < settledMs }
  },
})

const kindsBySubject: Readonly<Record<string, MessageKind>> = {
  log: 'replication',
  snapshot: 'replication',
  election: 'elections',
  transaction: 'groups',
  read: 'groups',
  'shard map': 'groups',
}

function votesIn({ members, read, write }: ReplicaSetView): ReplicaVotes {
  const votes = Object.entries(members).map(([node, own]) => [node, own.votes])
  return { votes: Object.fromEntries(votes), read, write }
}

const isVoter = (address: string) => address.includes('/quorumReplica/')

function kindOf({ from, to, type }: Pick<SliceMessage, 'from' | 'to' | 'type'>): MessageKind {
  // Messages between voters are continuous anti-entropy.
  if (isVoter(from) || isVoter(to)) return isVoter(from) && isVoter(to) ? 'heartbeats' : 'replication'
  const subject = subjectOf(to.split('/')[1] ?? '', type)
  // A leader confirms its leadership with its own group.
  if (subject === 'read' && groupOf(from) === groupOf(to)) return 'heartbeats'
  // All others are housekeeping between nodes.
  return kindsBySubject[subject ?? ''] ?? 'heartbeats'
}
