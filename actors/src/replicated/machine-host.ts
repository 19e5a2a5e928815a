/**
 * Applies chosen batches to a state machine, in the same way on every member. Each command runs separately; one that
 * throws changes nothing and yields `failed`. The clock never goes back, and commands are counted. All protocols share
 * this file.
 */
import {
  decodeLogValue,
  encode,
  encodeLogValue,
  newestClusterVersion,
  type Outbox,
  oldestClusterVersion,
  supports,
} from '@synod/runtime/protocol'
import { chain } from './digest.ts'
import type { Applied, ApplyContext, StateMachine, TellChange } from './state-machine.ts'
import { newStore, type StoreData } from './store/data.ts'
import type { Schema } from './store/file.ts'
import { openIndexes } from './store/index-backfill.ts'
import { StoreWriter } from './store/store.ts'

/**
 * The cluster version of new batches. To change the results or writes of `apply`, or the group's clock, add a cluster
 * version, and keep the old behaviour for batches below it (../upgrade/old-rules.ts).
 */
export function clusterVersionOf(out: Pick<Outbox, 'clusterVersion'>): number {
  return Math.max(oldestClusterVersion, out.clusterVersion ?? newestClusterVersion)
}

/** The value of one slot: the commands of one turn of a leader. The proposer encodes it once. */
export interface Batch {
  /** The group's clock when the commands were proposed; 0 if there are none. */
  readonly timeMs: number
  /** The proposer's wall clock. If a stored batch lacks it, `timeMs` is both clocks. */
  readonly wallMs: number
  readonly commands: readonly unknown[]
  /** The cluster version of the proposer, under its stored name. 0 if the batch predates cluster versions. */
  readonly rules: number
}

type NewBatch = Omit<Batch, 'rules'> & Partial<Batch>

type StoredBatch = Pick<Batch, 'timeMs' | 'commands'> & Partial<Batch>

export interface Host {
  store: StoreData
  /** Last slot applied. */
  applied: number
  /** Commands applied. */
  index: number
  /** The group's clock. */
  timeMs: number
  /** The digest of the chosen values up to `applied`. */
  digest: number
}

/** Its store has no file until `attachFile`. */
export function newHost(machine: Schema): Host {
  const store = newStore(machine)
  openIndexes(store, machine)
  return { store, applied: 0, index: 0, timeMs: 0, digest: 0 }
}

export function encodeBatch({
  timeMs,
  wallMs,
  commands,
  rules = newestClusterVersion,
}: NewBatch): Uint8Array {
  return (supports(rules, 'batchShapes') ? encodeLogValue : encode)({ timeMs, wallMs, commands, rules })
}

export function decodeBatch(value: Uint8Array): Batch {
  const { timeMs, wallMs = timeMs, commands, rules = 0 } = decodeLogValue(value) as StoredBatch
  return { timeMs, wallMs, commands, rules }
}

/**
 * Applies the value of slot `applied + 1`. Throws an error if its cluster version is unknown (RM10). `after` is called with each
 * command and its result, and `changed` while the command is applied. After a `StorageError` (RM17), the slot is
 * partly applied, so the host must be discarded.
 */
export function applyBatch(
  host: Host,
  machine: StateMachine,
  value: Uint8Array,
  after?: (command: unknown, applied: Applied<unknown>) => void,
  changed?: TellChange,
): void {
  const { timeMs, wallMs, commands, rules: clusterVersion } = decodeBatch(value)
  if (clusterVersion > newestClusterVersion) {
    throw new Error(
      `a later release has written slot ${host.applied + 1}, at cluster version ${clusterVersion}: upgrade this node to that release`,
    )
  }
  const writer = new StoreWriter(host.store)
  host.timeMs = Math.max(host.timeMs, timeMs)
  const history = host.digest
  for (const command of commands) {
    host.index++
    const { index, timeMs } = host
    const context = { index, timeMs, wallMs, clusterVersion, history, changed, onWrite: undefined }
    const applied = applyOne(machine, host.store, writer, command, context)
    if (machine.countFrom !== undefined) host.index = Math.max(host.index, machine.countFrom(command))
    after?.(command, applied)
  }
  host.applied++
  host.digest = chain(host.digest, value)
}

function applyOne(
  machine: StateMachine,
  store: StoreData,
  writer: StoreWriter,
  command: unknown,
  context: ApplyContext,
): Applied<unknown> {
  let applied: Applied<unknown>
  store.readError = undefined
  try {
    applied = { ok: true, result: machine.apply(writer, command, context) }
  } catch (error) {
    applied = {
      ok: false,
      failed: error instanceof Error ? `${error.name}: ${error.message}` : String(error),
    }
  }
  // [RM17] The exception is no evidence: `apply` may have caught or wrapped it.
  if (store.readError !== undefined) throw store.readError
  if (applied.ok) writer.commit()
  else writer.undo()
  return applied
}
