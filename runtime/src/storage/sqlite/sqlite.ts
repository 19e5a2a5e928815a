/**
 * A node's durable store in one SQLite file. A turn is one transaction, on disk when `commit` returns. It is an
 * insertion into the journal; its rows move into their table later. Every row, and every turn in the journal, has a
 * checksum that is verified at the open and at each read.
 */
import { existsSync, rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type Database from 'better-sqlite3'
import { assert, type Rows } from '../../actor.ts'
import type { ActorId, NodeId } from '../../address.ts'
import type { StateLimits } from '../../state-files/sqlite/limits.ts'
import { StateDirectory } from '../../state-files/sqlite/state-files.ts'
import type { HostedStateFiles } from '../../state-files/state-files.ts'
import { readTurnMarker, writeTurnMarker } from '../../state-files/turn-marker.ts'
import { withBallast } from '../ballast.ts'
import { refillDescriptors, reserveDescriptors } from '../descriptors.ts'
import { DiskFull, isOutOfSpace } from '../disk-space.ts'
import { decodeEntry, entryUpTo } from '../journal/entry.ts'
import { Journal, touchedBy } from '../journal/journal.ts'
import { throughJournal } from '../journal/overlay-rows.ts'
import type { Touched } from '../journal/pending-rows.ts'
import { LiveFiles } from '../live-files.ts'
import { SpaceManager } from '../space-manager.ts'
import type { Identity, Sighting, Storage, StoreSpace, Write } from '../storage.ts'
import { type StoreLimits, storeLimits } from '../store-limits.ts'
import { type ActorWrites, mergeWrites } from '../turn-writes.ts'
import { commitMarkerPath } from '../wal/commit-marker.ts'
import { holeOf, recordHole } from '../wal/rewrite.ts'
import { checkStructure } from './corruption-check.ts'
import {
  type ClaimedFolder,
  claimFolder,
  clusterVersionOf,
  compact,
  explained,
  fileName,
  limitPages,
  type OpenOptions,
  openFile,
  rewrite,
  setClusterVersion,
  spaceOf,
} from './file.ts'
import { Guard } from './guard.ts'
import { Meta } from './meta.ts'
import { prepareStatements, type Statements } from './statements.ts'
import { Table } from './table.ts'
import { TableDigest } from './table-digest.ts'

/**
 * Opens the store in a data folder, and creates both if necessary. Throws a `StorageError` that names the file if it
 * is in use, damaged, not a store, of another version, or not writable.
 */
export function openSqlite(folder: string, options: SqliteOptions = {}): SqliteStorage {
  const claim = claimFolder(folder, options)
  try {
    return new SqliteStorage(
      join(folder, fileName),
      options.readOnly ? openFile(folder, options) : withBallast(folder, () => openFile(folder, options)),
      options,
      claim,
    )
  } catch (error) {
    claim.release()
    throw error
  }
}

const maintenanceMs = 1_000

export interface SqliteOptions extends OpenOptions {
  readonly limits?: Partial<StoreLimits>
  readonly state?: Partial<StateLimits>
  /** [ST54] Reserved file descriptors, which let commits continue when the process has no others. */
  readonly spareDescriptors?: number
}

export class SqliteStorage implements Storage {
  readonly file: string
  /** What the open has repaired, for the log. */
  readonly repairs: readonly string[]
  /** [ST51] Set if the folder is a copy that lacks the last commits of its original. */
  readonly warning: string | undefined
  readonly #database: Database.Database
  readonly #guard: Guard
  readonly #statements: Statements
  #table: Table
  readonly #spaceManager: SpaceManager
  /** A file that has reached its size limit gains nothing from free space. */
  #hasSizeLimit: boolean
  readonly #inTransaction: Database.Transaction<(work: () => void) => void>
  readonly #meta: Meta
  readonly #journal: Journal
  readonly #limits: StoreLimits
  readonly #sightings: Map<NodeId, Sighting>
  readonly #state: StateDirectory
  /** Undefined if the store is read-only. */
  readonly #live: LiveFiles | undefined
  /** Run in reverse order, after the connection has closed. */
  readonly #cleanups: (() => void)[] = []
  readonly #holePath: string
  #space: StoreSpace = { usedBytes: 0, spareBytes: 0 }
  #identity: Identity | undefined
  #turn: number
  #clusterVersion: number

  /** `database` as `openFile` returns it. */
  constructor(
    file: string,
    database: Database.Database,
    { readOnly, limits, state, maxBytes, spareDescriptors }: SqliteOptions = {},
    claim?: ClaimedFolder,
  ) {
    this.file = file
    this.repairs = claim?.repairs ?? []
    if (claim) this.#cleanups.push(claim.release)
    this.#database = database
    this.#hasSizeLimit = maxBytes !== undefined
    this.#guard = new Guard(file)
    this.#limits = { ...storeLimits, ...limits }
    this.#state = new StateDirectory(dirname(file), state, readOnly)
    if (readOnly !== true)
      this.#state.beforeCommit = () => writeTurnMarker(this.#state.dataFolder, this.#turn)
    const digest = new TableDigest()
    try {
      this.#statements = prepareStatements(database, crc => digest.take(crc))
      this.#inTransaction = database.transaction(work => work())
      this.#meta = new Meta(file, this.#statements)
      checkStructure(database, file)
      this.#identity = this.#meta.identity()
      this.#clusterVersion = clusterVersionOf(database)
      this.#journal = new Journal(file, database, this.#meta.turn(), this.#limits)
      this.#turn = this.#journal.lastTurn ?? this.#meta.turn()
      this.#sightings = new Map([...this.#meta.sightings(), ...this.#journal.sightings()])
      this.#table = this.#openTable(digest)
      this.#spaceManager = new SpaceManager({
        file: resolve(file),
        database,
        journal: this.#journal,
        write: (doing, work) => this.#durably(doing, work, this.#turn),
        moveJournal: isSmall => this.#movePart(isSmall),
      })
      this.#table.check(this.#turn)
      const missing = claim?.missingTurns(this.#turn, this.#identity)
      const hasLoss = missing === 'lost'
      this.warning = missing === 'copied' ? incompleteCopyWarning(dirname(file)) : undefined
      this.#holePath = hasLoss && readOnly ? commitMarkerPath(dirname(file)) : holeOf(file)
      if (hasLoss && readOnly !== true) recordHole(file)
      if (readOnly !== true) unlessDiskFull(() => this.#moveAll())
      if (!this.#table.damage.isEmpty) this.#table.findDamage()
      else if (readOnly !== true) compact(database, file)
      if (readOnly !== true) this.#live = this.#watchFiles(spareDescriptors)
    } catch (error) {
      this.#release()
      throw explained(error, file, "reading the node's own data")
    }
  }

  identity(): Identity | undefined {
    return this.#identity
  }

  /** First empties the journal, because its sightings are older than `sightings`. */
  setIdentity(identity: Identity, sightings?: ReadonlyMap<NodeId, Sighting>): void {
    const { cluster, node, incarnation, amnesiac } = identity
    const settled = { cluster, node, incarnation, amnesiac }
    if (sightings !== undefined) this.#moveAll()
    this.#write('writing the identity', () => {
      for (const [peer, sighting] of sightings ?? []) this.#meta.writeSighting(peer, sighting)
      this.#meta.writeIdentity(settled)
    })
    // [ST51] Otherwise a store that loses its first log would look new.
    if (this.#identity === undefined)
      this.#durably('writing the identity', () => this.#database.pragma('wal_checkpoint'))
    for (const [peer, sighting] of sightings ?? []) this.#sightings.set(peer, { ...sighting })
    this.#identity = settled
    this.#live?.setOwner(settled, this.#turn)
    rmSync(holeOf(this.file), { force: true })
  }

  turn(): number {
    return this.#turn
  }

  /** [ST42] Whether state files were written after this file's last turn. */
  isOlderThanState(): boolean {
    return this.#turn < readTurnMarker(this.#state.dataFolder)
  }

  rows(actor: ActorId): Rows {
    const table: Rows = {
      get: key => this.#table.get(actor, key),
      entries: range => this.#table.entries(actor, range),
    }
    const rows = throughJournal(actor, table, this.#journal)
    return Object.defineProperty(rows, 'files', { get: () => this.files(actor) })
  }

  files(actor: ActorId): HostedStateFiles {
    return this.#state.files(actor)
  }

  actors(): ActorId[] {
    const inTable = this.#guard.read('listing the actors', () => this.#statements.actors.all()) as ActorId[]
    const changed = new Set(this.#journal.actors())
    const unchanged = inTable.filter(actor => !changed.has(actor))
    return [...unchanged, ...[...changed].filter(actor => hasRows(this.rows(actor)))].sort()
  }

  commit(turn: number, writes: readonly Write[], sightings?: ReadonlyMap<NodeId, Sighting>): void {
    try {
      this.#commit(turn, writes, sightings)
    } catch (error) {
      if (error instanceof DiskFull && this.#turn < turn)
        error.repeatCommit = () => this.commit(turn, writes, sightings)
      throw error
    }
  }

  #commit(turn: number, writes: readonly Write[], sightings?: ReadonlyMap<NodeId, Sighting>): void {
    assert(turn === this.#turn + 1, `turn ${turn} cannot follow turn ${this.#turn}`)
    const merged = mergeWrites(writes)
    const { turnBytes, rowBytes } = this.#limits
    const entry = entryUpTo(turnBytes, rowBytes, merged, sightings)
    if (entry === undefined) {
      this.#write(`committing turn ${turn}`, () => this.#pass(turn, merged, sightings), turn)
      this.#committed(turn, merged.keys(), sightings)
    } else {
      const touched = [...merged].map(([actor, { ranges, keys }]) => ({ actor, ranges, keys: keys.keys() }))
      this.#append(turn, entry, touched, sightings)
    }
  }

  /** Like `commit`, for a turn that `entryUpTo` has encoded. */
  commitEntry(turn: number, entry: Uint8Array): void {
    assert(turn === this.#turn + 1, `turn ${turn} cannot follow turn ${this.#turn}`)
    const { actors, sightings } = decodeEntry(entry)
    this.#append(turn, entry, actors.map(touchedBy), sightings)
  }

  #append(
    turn: number,
    entry: Uint8Array,
    touched: readonly Touched[],
    sightings: ReadonlyMap<NodeId, Sighting> | undefined,
  ): void {
    const doing = `committing turn ${turn}`
    if (this.#journal.mustMove) {
      this.#write(
        doing,
        () => {
          this.#journal.append(turn, entry)
          this.#moved(this.#journal.moveSome(this.#table.writer))
        },
        turn,
      )
    } else this.#durably(doing, () => this.#journal.append(turn, entry), turn)
    this.#journal.noted(turn, entry, touched, sightings)
    this.#committed(
      turn,
      touched.map(({ actor }) => actor),
      sightings,
    )
  }

  #committed(
    turn: number,
    actors: Iterable<ActorId>,
    sightings: ReadonlyMap<NodeId, Sighting> | undefined,
  ): void {
    if (sightings) for (const [node, sighting] of sightings) this.#sightings.set(node, { ...sighting })
    this.#turn = turn
    if (this.#table.damage.affectsAny(actors)) this.#repair()
  }

  sightings(): ReadonlyMap<NodeId, Sighting> {
    return this.#sightings
  }

  clusterVersion(): number {
    return this.#clusterVersion
  }

  raise(version: number): void {
    if (version <= this.#clusterVersion) return
    this.#write('upgrading its format', () => setClusterVersion(this.#database, version))
    this.#clusterVersion = version
  }

  hole(): string | undefined {
    return existsSync(this.#holePath) ? this.#holePath : undefined
  }

  /** How much the next open would have to move into the table. */
  get journalBytes(): number {
    return this.#journal.bytes
  }

  /** Limits the size of the file from now on. A commit that needs more fails as on a full disk. */
  limitBytes(bytes: number): void {
    limitPages(this.#database, bytes)
    this.#hasSizeLimit = true
  }

  maintainSpace(stateBytes: number = this.stateSpace().usedBytes): void {
    if (!this.#guard.hasFailed) unlessDiskFull(() => this.#spaceManager.tick(stateBytes))
  }

  /** [PG5] Removes the bytes of deleted rows from `node.db`. Resolves to false for lack of space. */
  async purge(): Promise<boolean> {
    return this.purgeSync()
  }

  purgeSync(): boolean {
    let isPurged = false
    unlessDiskFull(() => {
      this.#moveAll()
      const work = (): void => {
        isPurged = rewrite(this.#database, join(this.#state.dataFolder, fileName))
      }
      this.#durably('purging deleted rows', work, this.#turn)
    })
    return isPurged
  }

  /** [PG6] Starts to purge the state files of an actor. The returned function reports whether that is complete. */
  purgeState(actor: ActorId): () => boolean {
    return this.#state.purge(actor)
  }

  /** Of `node.db`. */
  space(): StoreSpace {
    if (this.#database.open) this.#space = spaceOf(this.#database)
    return this.#space
  }

  /** Of the open state files, without their write-ahead logs. */
  stateSpace(): StoreSpace {
    return this.#state.space()
  }

  /** Waits for running commits of state files before it releases the folder's lock. */
  close(): void {
    try {
      this.#state.close()
    } finally {
      if (existsSync(commitMarkerPath(this.#state.dataFolder))) this.#checkFiles()
      this.#release()
    }
  }

  #release(): void {
    this.#database.close()
    for (const cleanup of this.#cleanups.splice(0).reverse()) cleanup()
  }

  #watchFiles(spareDescriptors: number | undefined): LiveFiles {
    const live = new LiveFiles(this.file, this.#database)
    const timer = setInterval(() => {
      this.#checkFiles()
      live.syncInBackground()
      refillDescriptors()
    }, maintenanceMs).unref()
    this.#cleanups.push(
      () => live.close(!this.#guard.hasFailed),
      () => clearInterval(timer),
      reserveDescriptors(this.#state.dataFolder, spareDescriptors),
    )
    live.setOwner(this.#identity, this.#turn)
    return live
  }

  /** [ST53] Between commits, no caller receives the error. The next use of the store throws it. */
  #checkFiles(): void {
    if (this.#guard.hasFailed || !this.#database.open) return
    try {
      this.#guard.write('checking its files', () => this.#live?.checkFiles())
    } catch (error) {
      process.emitWarning(error as Error)
    }
  }

  /** Writes a turn directly into the table, after everything in the journal. */
  #pass(
    turn: number,
    merged: ReadonlyMap<ActorId, ActorWrites>,
    sightings: ReadonlyMap<NodeId, Sighting> | undefined,
  ): void {
    this.#journal.pass(turn, merged, this.#table.writer)
    for (const [node, sighting] of sightings ?? []) this.#meta.writeSighting(node, sighting)
    this.#moved(turn)
  }

  #moveAll(): void {
    while (!this.#journal.isEmpty) this.#movePart()
  }

  #movePart(isSmall = false): void {
    this.#write(
      'checkpointing the journal',
      () => this.#moved(this.#journal.movePart(this.#table.writer, isSmall)),
      this.#turn,
    )
  }

  #moved(turn: number | undefined): void {
    if (turn !== undefined) this.#meta.writeTurn(turn)
    this.#meta.writeTable({ digest: this.#table.digest.sum, begun: this.#journal.begun })
  }

  /** The writes may replace damaged rows. They only do so once they are in the table. */
  #repair(): void {
    this.#moveAll()
    this.#table.findDamage()
  }

  /** One durable transaction. */
  #write(doing: string, work: () => void, turn?: number): void {
    this.#durably(doing, () => this.#inTransaction.immediate(work), turn)
  }

  /** [ST53] The first check keeps a checkpoint out of a file that another program has taken over. */
  #durably(doing: string, work: () => void, turn?: number): void {
    this.#guard.write(doing, () => {
      this.#live?.check()
      this.#withSpace(doing, work)
      if (turn !== undefined) this.#live?.committed(turn)
      this.#live?.check()
    })
  }

  /** [ST61] A write that exceeds the disk is repeated while ballast is left, and then throws `DiskFull`. */
  #withSpace(doing: string, work: () => void): void {
    const { digest, damage } = this.#table
    const { sum } = digest
    for (let attempt = 1; ; attempt++) {
      try {
        work()
        return
      } catch (cause) {
        if (!isOutOfSpace(cause) || this.#hasSizeLimit) throw cause
        digest.set(sum)
        this.#table = this.#openTable(digest)
        this.#table.damage = damage
        this.#journal.reload(this.#meta.turn())
        if (!this.#spaceManager.reclaimSpace(attempt))
          throw new DiskFull(`${this.file}: the disk is full; free some space (while ${doing})`, { cause })
      }
    }
  }

  #openTable(digest: TableDigest): Table {
    return new Table(
      this.#database,
      this.#guard,
      this.#statements,
      this.#meta,
      digest,
      this.#limits.largeBytes,
    )
  }
}

function incompleteCopyWarning(folder: string): string {
  return (
    `${folder} is a copy that lacks the last acknowledged writes of its original: it was copied while the node ran, ` +
    'or node.db-wal is damaged. To keep those writes, stop the original node, and copy its folder again'
  )
}

/** For work that can be repeated later. */
function unlessDiskFull(work: () => void): void {
  try {
    work()
  } catch (error) {
    if (!(error instanceof DiskFull)) throw error
  }
}

function hasRows(rows: Rows): boolean {
  for (const _ of rows.entries()) return true
  return false
}
