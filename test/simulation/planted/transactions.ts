/** Planted bugs that the suites with transactions must find. */
import {
  directoryGroup,
  measures,
  type ShardMap,
  type StateMachine,
  type Store,
  shardMachine,
  shardOf,
  type Table,
} from '@synod/actors'
import type { AnyActorType, NodeId } from '@synod/runtime/protocol'
import type { ShardMachine, ShardOptions } from '../../../actors/src/transactions/machine.ts'
import type { TableName } from '../../../actors/src/transactions/rows.ts'
import type { Run } from '../suite.ts'
import { followerReadBugs } from './follower-reads.ts'
import { mishears } from './wrappers.ts'

type Fields = Readonly<Record<string, unknown>>

/** Changes to the messages that a leader of a shard receives. */
const hearing: Readonly<Record<string, (message: Fields) => Fields>> = {
  /** A participant that refuses counts as prepared. */
  voteIgnored: message =>
    message.type === 'vote' && message.vote === 'no'
      ? { ...message, vote: 'yes', prepared: 1, results: [] }
      : message,
  /** A participant aborts a committed transaction. */
  commitHeardAsAbort: message => {
    if (message.type !== 'finish') return message
    const { commit, abort } = message as { commit: readonly Fields[]; abort: readonly Fields[] }
    return {
      ...message,
      commit: [],
      abort: [...abort, ...commit.map(({ tx, attempt }) => ({ tx, attempt }))],
    }
  },
  /** Reads neither ask a quorum nor wait for prepared shares. */
  readTooEarly: message => (message.type === 'readKeys' ? { ...message, fast: true } : message),
  /** Messages do not carry the number of a cut. */
  cutNotMarked: ({ cut: _, ...message }) => message,
}

/** Kinds of a shard's rows that are never written. */
const lost: Readonly<Record<string, readonly TableName[]>> = {
  locksNotKept: ['l', 'g'],
  reservationsNotKept: ['e'],
  answersNotKept: ['r'],
  talliesNotKept: ['tally'],
}

/** Changes to a command before it is applied. */
const commands: Readonly<Record<string, (command: Fields) => Fields>> = {
  versionCheckDropped: command => changed(command, withoutVersion),
  boundsDropped: command => changed(command, withoutBounds),
}

type Apply = StateMachine<unknown>['apply']

/** Wrappers around `apply`. */
const applied: Readonly<Record<string, (apply: Apply, clock: () => number) => Apply>> = {
  /** An aborted share leaves no tombstone, so a later prepare gets a vote. */
  abortWithoutTombstone: apply => (store, command, context) =>
    apply((command as Fields).type === 'finish' ? without(store, ['t']) : store, command, context),
  /**
   * A group in doubt is told of an abort that the coordinating log does not contain, so the attempt may still commit.
   */
  abortNotRecorded: apply => (store, command, context) =>
    apply((command as Fields).type === 'abort' ? without(store, ['r']) : store, command, context),
  /**
   * The next command forgets unfinished commits, whatever their participants still owe. So only the current leader
   * still sends finishes.
   */
  decisionForgottenTooEarly: apply => (store, command, context) => {
    const unfinished = store.table('u')
    for (const [tx] of [...unfinished.scan()]) unfinished.delete(tx)
    return apply(store, command, context)
  },
  /** Judges adds by the committed value, without the amounts that others have reserved. */
  escrowOnTheWrongCopy: apply => (store, command, context) => {
    const judges = (command as Fields).type !== 'finish'
    return apply(judges ? withoutFirstLook(store, 'e') : store, command, context)
  },
  /** Each member decides by its own clock which rows have expired. */
  expiryByLocalClock: (apply, clock) => (store, command, context) =>
    apply(
      store,
      command,
      (command as Fields).type === 'forget'
        ? { ...context, timeMs: context.timeMs + clock() - context.wallMs }
        : context,
    ),
}

export const transactionBugs: readonly string[] = [
  'voteIgnored',
  'commitHeardAsAbort',
  'readTooEarly',
  'locksNotKept',
  'reservationsNotKept',
  'answersNotKept',
  'versionCheckDropped',
  'boundsDropped',
  'abortWithoutTombstone',
  'abortNotRecorded',
  'decisionForgottenTooEarly',
  'escrowOnTheWrongCopy',
  'agesByWallClock',
]

export const moveBugs: readonly string[] = ['versionsGoBack']

export const shopBugs: readonly string[] = [
  'commitHeardAsAbort',
  'answersNotKept',
  'talliesNotKept',
  'versionCheckDropped',
  'boundsDropped',
  'expiryByLocalClock',
  'timeByWallClock',
]

/** A single wrong clock moves the group's clock. */
function stampedByWallClock(type: AnyActorType): AnyActorType {
  return mishears(type, (message, { wallMs }) =>
    message.type === 'propose' ? { ...message, timeMs: wallMs } : message,
  )
}

export function plantActor(type: AnyActorType, name: string, bug: string | undefined): AnyActorType {
  if (bug === 'timeByWallClock' && type.type === 'proposer') return stampedByWallClock(type)
  const plant = followerReadBugs[bug ?? '']
  if (plant !== undefined) return plant(type)
  const change = hearing[bug ?? '']
  return change !== undefined && type.type === 'learner' && name !== directoryGroup
    ? mishears(type, change)
    : type
}

/** The state machine of a shard, with this run's planted bug if it belongs there. */
export function plantedShard(
  run: Run,
  node: NodeId,
  map: ShardMap,
  portion?: ShardOptions['portion'],
): StateMachine<unknown> {
  return plantedMachine(run.planted, () => run.sim.wallMs(node), shardOf(map, { portion }))
}

/** `clock`: the node's clock, for bugs that use it. */
export function plantedMachine(
  bug = '',
  clock: () => number,
  shard = shardMachine({ measures }),
): StateMachine<unknown> {
  const rows = lost[bug]
  const change = commands[bug]
  // As in placement.ts: a host gives a machine only what the machine itself proposed.
  const { countFrom, ...others } = withLeader(shard, bug) as unknown as StateMachine<unknown>
  // [TX35] Versions in the new group of a shard begin below those that its keys had.
  const machine = bug === 'versionsGoBack' || countFrom === undefined ? others : { ...others, countFrom }
  const apply = applied[bug]?.(machine.apply, clock) ?? machine.apply
  if (apply === machine.apply && rows === undefined && change === undefined) return machine
  return {
    ...machine,
    apply: (store, command, context) =>
      apply(
        rows === undefined ? store : without(store, rows),
        change?.(command as Fields) ?? command,
        context,
      ),
  }
}

/** The leader takes the ages of its transactions from its own wall clock, whatever ages it has heard of. */
function withLeader(machine: ShardMachine, bug: string): ShardMachine {
  const { leader } = machine
  if (bug !== 'agesByWallClock' || leader === undefined) return machine
  return {
    ...machine,
    leader: {
      ...leader,
      receive(state, seat, event, out) {
        state.ageAheadMs = event.now.wallMs - out.timeMs
        leader.receive(state, seat, event, out)
      },
    },
  }
}

/** A store that never keeps these rows. */
function without(store: Store, kinds: readonly TableName[]): Store {
  return withTables(store, kind => {
    const table = store.table(kind)
    return kinds.some(lost => lost === kind) ? tableBut(table, { put: () => {} }) : table
  })
}

/** During one command, the first look at each row of this kind finds nothing. */
function withoutFirstLook(store: Store, kind: TableName): Store {
  const seen = new Set<string>()
  const rows = store.table(kind)
  const get = (name: string) => {
    if (seen.has(name)) return rows.get(name)
    seen.add(name)
    return undefined
  }
  const table = tableBut(rows, { get })
  return withTables(store, other => (other === kind ? table : store.table(other)))
}

function withTables(store: Store, table: Store['table']): Store {
  return Object.assign(tableBut(store, {}), { table })
}

/** The same table, with some methods replaced. */
function tableBut(table: Table, changes: Partial<Pick<Table, 'get' | 'put'>>): Table {
  return {
    get: name => table.get(name),
    has: name => table.has(name),
    scan: (from, to) => table.scan(from, to),
    get size() {
      return table.size
    },
    put: (name, row) => table.put(name, row),
    delete: name => table.delete(name),
    ...changes,
  }
}

function changed(command: Fields, change: (operation: Fields) => Fields): Fields {
  if (!Array.isArray(command.operations)) return command
  const operations = command.operations.map((numbered: { readonly operation: Fields }) => {
    return { ...numbered, operation: change(numbered.operation) }
  })
  return { ...command, operations }
}

function withoutVersion(operation: Fields): Fields {
  const { version, ...rest } = operation
  if (version === undefined) return operation
  return operation.op === 'check' ? { ...rest, exists: version !== 0 } : rest
}

function withoutBounds(operation: Fields): Fields {
  const { min: _min, max: _max, ...rest } = operation
  return operation.op === 'add' ? rest : operation
}
