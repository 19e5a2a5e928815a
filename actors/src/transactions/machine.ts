/**
 * The state machine of a shard, which every data group replicates. This file applies its commands; its leader side
 * (leader/) exchanges the messages.
 */
import { getOrCreate, unreachable } from '@synod/runtime/protocol'
import type { ApplyContext, ReadonlyStore, StateMachine, Store } from '../replicated/state-machine.ts'
import type { IndexDefinition } from '../replicated/store/indexes.ts'
import type { OutgoingShard } from '../sharding/shard-map.ts'
import { applyAbort, applyDecide, applyRefuse } from './apply-decide.ts'
import { applyAssign, applyForget } from './apply-forget.ts'
import { applyFinish, applyPrepare } from './apply-prepare.ts'
import { auditOf } from './audit.ts'
import type { Measures } from './changes.ts'
import type { Command, Result } from './commands.ts'
import { applyRedact } from './dedup/redaction.ts'
import { followerSide } from './follower-side.ts'
import { indexedKeyspace, openWindow } from './label-window.ts'
import { leaderSide } from './leader/leader-side.ts'
import type { LeaderOptions, LeaderState } from './leader/state.ts'
import type { TransactionMessage } from './messages.ts'
import { applyAdopt, applyRelease } from './migration/moved-rows.ts'
import { placementIndexes } from './migration/placement-index.ts'
import { needsSizeIndex, sizeIndex } from './migration/size-samples.ts'
import { assignmentOf, tables } from './rows.ts'
import { steps } from './steps.ts'

export type ShardMachine = StateMachine<Command, Result, LeaderState, TransactionMessage>

export interface ShardOptions extends LeaderOptions {
  /** Compute the amounts in the values of a keyspace. Keyspaces without a measure are not counted. */
  readonly measures: Measures
}

export function shardMachine({ measures, ...options }: ShardOptions): ShardMachine {
  return {
    name: 'shard',
    tables,
    diskTables: ['v', 'r', 's'],
    indexes,
    apply: (store, command, context) => apply(store, command, context, measures),
    // [TX35] Versions are positions and must grow, so a shard's new group counts on from the old one.
    countFrom: command => (command.type === 'adopt' ? command.position : 0),
    groupIn: (store, group) => assignmentOf(store)?.groups[group],
    steps,
    audit: store => auditOf(store, measures),
    leader: leaderSide(options),
    follower: followerSide,
  }
}

type IndexLists = Readonly<Record<'small' | 'large', readonly IndexDefinition[]>>

const atRest: IndexLists = { small: [], large: [sizeIndex] }
const duringMove = new WeakMap<OutgoingShard, IndexLists>()

/** [TX41, TX42] Returns the same definitions while nothing has changed. */
function indexes(store: ReadonlyStore): readonly IndexDefinition[] {
  const size = needsSizeIndex(store) ? 'large' : 'small'
  const outgoing = assignmentOf(store)?.outgoing
  if (outgoing === undefined) return atRest[size]
  const lists = getOrCreate(duringMove, outgoing, () => {
    const small = placementIndexes(outgoing)
    return { small, large: [...small, sizeIndex] }
  })
  return lists[size]
}

/** A leader proposes an empty `forget` if a read-only transaction needs the window first. */
function concernsActors(store: ReadonlyStore, command: Command): boolean {
  if ('operations' in command) return command.operations[0]?.operation.keyspace === indexedKeyspace
  if (command.type !== 'forget') return false
  return assignmentOf(store)?.shards.some(({ keyspace }) => keyspace === indexedKeyspace) === true
}

function apply(store: Store, command: Command, context: ApplyContext, measures: Measures): Result {
  if (concernsActors(store, command)) openWindow(store, context)
  switch (command.type) {
    case 'prepare':
      return applyPrepare(store, command, context)
    case 'execute':
    case 'decide':
      return applyDecide(store, command, context, measures)
    case 'refuse':
      return applyRefuse(store, command, context)
    case 'abort':
      return applyAbort(store, command, context)
    case 'finish':
      return applyFinish(store, command, context, measures)
    case 'forget':
      return applyForget(store, command, context)
    case 'redact':
      return applyRedact(store, command, context)
    case 'assign':
      return applyAssign(store, command, context)
    case 'release':
      return applyRelease(store, command, context)
    case 'adopt':
      return applyAdopt(store, command, context)
    default:
      return unreachable(command)
  }
}
