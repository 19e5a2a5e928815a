/** The state of a group outside of its replicas, loaded from a backup or a data folder. It can start another cluster. */
import {
  assert,
  decode,
  encode,
  nodeId,
  type Rows,
  type StateBudget,
  StateCorrupt,
  type StateFile,
  type StateFiles,
} from '@synod/runtime/protocol'
import { applyBatch, encodeBatch, type Host, newHost } from '../replicated/machine-host.ts'
import type { GroupAudit } from '../replicated/queries.ts'
import type { Applied, ReadonlyStore, StateMachine, Store } from '../replicated/state-machine.ts'
import { checkpointSync, dirtyBytes, openStore, readMeta } from '../replicated/store/file.ts'
import { headerKey } from '../replicated/store/format.ts'
import { finishLoad, finishLoadSync, type Loader, loadBatch, newLoader } from '../replicated/store/load.ts'
import type { PlacedRow } from '../replicated/store/snapshot.ts'
import { placedRows, StoreReader, StoreWriter } from '../replicated/store/store.ts'
import { finished } from '../replicated/store/walk.ts'
import { committedSegments, decodeSegment, segmentPosition } from '../upgrade/segments.ts'
import { type CheckpointMeta, openState, pointerRow, type StatePointer } from './state-pointer.ts'

/** Holds the rows of a copy that may exceed memory. */
export interface CopyDisk {
  readonly file: StateFile
  readonly budget: StateBudget
  /** [BU45] The indexes of the replica that will open the file. The copy maintains these, and drops all others. */
  readonly indexes?: StateMachine['indexes'] | undefined
}

const origin = { slot: 0, index: 0, timeMs: 0, digest: 0 }

export class GroupCopy {
  readonly group: string
  readonly #machine: StateMachine
  readonly #host: Host
  readonly #disk: CopyDisk | undefined
  #load: { readonly loader: Loader; lastKey: string; isSorted: boolean } | undefined

  /** `at`: the slot and the counts that belong to the entries. Without `disk`, all rows stay in memory. */
  constructor(
    group: string,
    machine: StateMachine,
    at: Pick<Host, 'index' | 'timeMs' | 'digest'> & { readonly slot: number },
    disk?: CopyDisk,
  ) {
    const { slot: applied, index, timeMs, digest } = at
    this.group = group
    this.#machine = { ...machine, indexes: disk?.indexes ?? (() => []) }
    this.#disk = disk
    const { store } = disk ? openStore(disk.file, this.#machine, disk.budget) : newHost(this.#machine)
    this.#host = { store, applied, index, timeMs, digest }
  }

  /**
   * From the rows of a replica at rest. Empty if it has none: then the group's log begins at the first slot. With `files`,
   * the state file is read on demand, and never written. `scratch` receives a state that is stored as segments.
   */
  static ofRows(
    group: string,
    machine: StateMachine,
    rows: Rows,
    files?: Pick<StateFiles, 'open' | 'budget'>,
    scratch?: () => CopyDisk,
  ): GroupCopy {
    const pointer = rows.get(pointerRow) as StatePointer | undefined
    const segments = segmentPosition(rows)
    if (segments === undefined) {
      const copy = new GroupCopy(group, machine, origin)
      if (pointer === undefined) return copy
      const source = files ?? rows.files
      if (source === undefined)
        throw new Error(`${group} has a state file: also pass the files of its replica`)
      const { store, ...position } = openState(source, pointer, copy.#machine).host
      Object.assign(copy.#host, position)
      // The copy must outlive the storage of `rows`.
      if (files === undefined) copy.#write(placedRows(store))
      else copy.#host.store = store
      return copy
    }
    const copy = new GroupCopy(group, machine, { ...segments, slot: segments.applied }, scratch?.())
    for (const [, bytes] of committedSegments(rows)) copy.#loadRows(decodeSegment(bytes))
    copy.complete([])
    return copy
  }

  /** For the frame of its group in a backup. */
  get position(): {
    readonly slot: number
    readonly index: number
    readonly timeMs: number
    readonly digest: number
  } {
    const { applied: slot, index, timeMs, digest } = this.#host
    return { slot, index, timeMs, digest }
  }

  /** As `add` takes them. */
  *entries(): Iterable<Uint8Array> {
    for (const rows of portions(this.#host.store)) yield encode(rows)
  }

  get store(): ReadonlyStore {
    return new StoreReader(this.#host.store)
  }

  /** `entries`: an encoded list of rows, as in the frame `entries` of a backup. */
  add(entries: Uint8Array): void {
    this.#loadRows(decode(entries) as PlacedRow[])
  }

  /** The next bytes of the block stream of a state file, instead of entries. Throws `StateCorrupt`. */
  addBlocks(blocks: Uint8Array): void {
    assert(this.#disk !== undefined, 'blocks need a file')
    this.#disk.file.writeSync({ blocks, keys: [], values: [], commit: true })
  }

  /** Throws `StateCorrupt` unless the blocks are the complete checkpoint of the copy's position. */
  endBlocks(): void {
    assert(this.#disk !== undefined, 'blocks need a file')
    const { file, budget } = this.#disk
    // A file accepts keys only after the digest of its stream has matched.
    file.writeSync({ keys: [headerKey], values: [file.get(headerKey)], commit: true })
    const meta = readMeta<CheckpointMeta>(file)
    if (meta?.applied !== this.#host.applied || meta.digest !== this.#host.digest)
      throw new StateCorrupt(`the blocks are not the checkpoint of slot ${this.#host.applied}`)
    this.#host.store = openStore(file, this.#machine, budget).store
  }

  /** A row without a value is deleted. */
  #loadRows(rows: readonly PlacedRow[]): void {
    if (this.#disk === undefined) {
      this.#write(rows)
      return
    }
    this.#load ??= { loader: newLoader(this.#machine), lastKey: '', isSorted: true }
    const load = this.#load
    for (const [prefix, name, value] of rows) {
      const key = prefix + name
      load.isSorted &&= load.lastKey < key && value !== undefined
      load.lastKey = key
    }
    this.#disk.file.writeSync({ ...loadBatch(load.loader, rows), commit: true })
  }

  /** Once all entries are there. `values`: the batches of the slots that follow. */
  complete(values: readonly Uint8Array[]): void {
    if (this.#disk !== undefined && this.#load !== undefined) {
      const { file, budget } = this.#disk
      // Sorted keys are distinct, so they need not be counted again.
      if (this.#load.isSorted) file.writeSync(finishLoad(this.#load.loader, this.#meta()))
      else finishLoadSync(file, this.#machine, this.#meta())
      this.#host.store = openStore(file, this.#machine, budget).store
      this.#load = undefined
    }
    for (const value of values) this.next(value)
  }

  /** The batch of the next slot. */
  next(value: Uint8Array): void {
    applyBatch(this.#host, this.#machine, value)
    this.#spill()
  }

  /** Applies a command as if the group's log held it in the next slot. */
  apply(command: unknown): void {
    const { timeMs } = this.#host
    let applied: Applied<unknown> | undefined
    const value = encodeBatch({ timeMs, wallMs: timeMs, commands: [command] })
    applyBatch(this.#host, this.#machine, value, (_, one) => {
      applied = one
    })
    if (applied?.ok !== true) throw new Error(`${this.group}: ${applied?.failed ?? 'nothing was applied'}`)
    this.#spill()
  }

  /** Makes later commands take positions above `index`. It uses a slot, so that even an empty group has a snapshot. */
  countFrom(index: number): void {
    const { timeMs } = this.#host
    this.next(encodeBatch({ timeMs, wallMs: timeMs, commands: [] }))
    this.#host.index = Math.max(this.#host.index, index)
  }

  /** Changes rows without a command. */
  edit(change: (store: Store) => void): void {
    const writer = new StoreWriter(this.#host.store)
    change(writer)
    writer.commit()
    this.#spill()
  }

  /** As a member would answer, in place of which stands `backup`. */
  audit(): GroupAudit {
    const { applied, index, timeMs, digest, store } = this.#host
    const audit = this.#machine.audit === undefined ? null : finished(this.#machine.audit(this.store))
    const at = { applied, index, timeMs, digest, digests: [] }
    return { group: this.group, node: nodeId('backup'), ...at, size: store.size, stateHash: '', audit }
  }

  /** Writes all changes to the file. `id`: that of the file. */
  checkpoint(id?: string): void {
    assert(this.#disk !== undefined, 'only a copy on disk has checkpoints')
    checkpointSync(this.#host.store, this.#meta(id))
  }

  /** Makes the file a replica's state file with this name and ID. Returns the row that points the replica to it. */
  seal(name: string, id: string): readonly [key: string, value: unknown] {
    this.checkpoint(id)
    return [pointerRow, { name, id, applied: this.#host.applied } satisfies StatePointer]
  }

  #write(rows: Iterable<PlacedRow>): void {
    this.edit(store => {
      for (const [prefix, name, value] of rows) {
        if (value === undefined) store.delete(prefix + name)
        else store.put(prefix + name, value)
      }
    })
  }

  #spill(): void {
    if (this.#disk && dirtyBytes(this.#host.store) > this.#disk.budget.dirtyBytes) this.checkpoint()
  }

  #meta(id = ''): CheckpointMeta {
    const { applied, index, timeMs, digest } = this.#host
    return { id, applied, index, timeMs, digest }
  }
}

const maxPortionBytes = 1 << 18

function* portions(store: Host['store']): Iterable<readonly PlacedRow[]> {
  const portion: PlacedRow[] = []
  let bytes = 0
  for (const row of placedRows(store)) {
    portion.push(row)
    bytes += encode(row).length
    if (bytes < maxPortionBytes) continue
    yield portion.splice(0)
    bytes = 0
  }
  yield portion
}
