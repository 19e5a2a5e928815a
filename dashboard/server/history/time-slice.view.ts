/** What happened between the nodes in some seconds or milliseconds, from their recordings. */
import { type RecordingEntry, subjectOf } from '@synod/cluster/edge'
import type { ReplicaSetView } from '@synod/cluster/overview'
import {
  type Closeup,
  type CloseupMessage,
  closeupOf,
  entriesOf,
  groupOf,
  type MessageKind,
  messageKinds,
  type ReplicaVotes,
} from '@synod/cluster/recording'
import { z } from 'zod'
import { recordedBy } from '../cluster/recorded.ts'
import { breather } from '../traces/yield.ts'
import { Unreadable, view } from '../views/view.ts'
import { longCommits, maxCommitMs } from './long-commits.ts'

/** Of each node. Of busy nodes, only what they kept on purpose is read, because this process has other work. */
const mostDetail = 8 << 20
const mostMessages = 2_000
const longestCloseupMs = 20_000
/** A message may be on its way at either end. */
const marginMs = 500
/** Nodes copy what they keep within this time. */
const settledMs = 10_000

/** Over HTTP: `a,b`. */
const list = z.union([z.array(z.string()), z.string().transform(text => text.split(',').filter(Boolean))])
const moment = z.coerce.number().nonnegative()

export interface CloseupView extends Closeup {
  readonly fromMs: number
  readonly toMs: number
  /** It may still get more complete. */
  readonly isNew: boolean
}

export const closeup = view({
  query: z.strictObject({
    from: moment,
    to: moment,
    /** Left out: all. */
    groups: list.optional(),
    /** Left out: all but heartbeats. */
    kinds: list
      .pipe(z.array(z.enum(messageKinds)))
      .default(messageKinds.filter(kind => kind !== 'heartbeats')),
  }),
  everyMs: 4_000,
  isFinal: ({ isNew }: CloseupView) => !isNew,
  async read({ from, to, groups, kinds }, { cluster, tapes }): Promise<CloseupView> {
    if (to <= from) throw new Unreadable(400, '`from` must be before `to`')
    if (to - from > longestCloseupMs)
      throw new Unreadable(400, `messages are available for ranges of up to ${longestCloseupMs / 1_000} s`)
    const { nodes, replicaSets = {} } = await cluster.overview()
    const recorded = await recordedBy(cluster)
    const around = { fromMs: from - marginMs, toMs: to + marginMs }
    const [node = ''] = Object.keys(nodes)
    const { blocks } = await recorded.blocks({ node, ...around }, mostDetail)
    const { entries, clocks } = entriesOf(blocks, around)
    const urls = Object.entries(nodes).map(([id, { url }]) => ({ id, url }))
    const commits = await longCommits(
      await tapes.told(urls, from, to + maxCommitMs),
      { fromMs: from, toMs: to },
      marginMs,
      async second => (await (await recordedBy(cluster, second.node)).blocks(second, mostDetail)).blocks,
    )
    function* all(): Iterable<RecordingEntry> {
      yield* entries
      yield* commits
    }
    const query = {
      fromMs: from,
      toMs: to,
      kinds: new Set(kinds),
      most: mostMessages,
      kindOf,
      ...(groups !== undefined && { groups: new Set(groups) }),
      replicaSets: Object.fromEntries(Object.entries(replicaSets).map(([name, set]) => [name, votesIn(set)])),
    }
    const found = await closeupOf(all(), clocks, query, breather())
    return { fromMs: from, toMs: to, ...found, isNew: Date.now() - to < settledMs }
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

function kindOf({ from, to, type }: Pick<CloseupMessage, 'from' | 'to' | 'type'>): MessageKind {
  // Voters also compare themselves with each other, all the time.
  if (isVoter(from) || isVoter(to)) return isVoter(from) && isVoter(to) ? 'heartbeats' : 'replication'
  const subject = subjectOf(to.split('/')[1] ?? '', type)
  // A leader asks its own group whether it still leads.
  if (subject === 'read' && groupOf(from) === groupOf(to)) return 'heartbeats'
  // All others are housekeeping between nodes.
  return kindsBySubject[subject ?? ''] ?? 'heartbeats'
}
