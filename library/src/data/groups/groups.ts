/** The replication groups of the actors. With the option `replicas`, a process queries those that it lacks (remote/). */

import { placement } from '@synod/actors'
import { supports } from '@synod/runtime/protocol'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { firstDue, type Row } from '../model/actors/row.ts'
import type { Caller, ClusterTime, Environment } from '../model/environment.ts'
import type { ChangeStream } from '../replica/change-stream.ts'
import { Choices, type Share } from '../replica/choices.ts'
import { ClusterClock } from '../replica/cluster-clock.ts'
import { Indexes } from '../replica/indexes.ts'
import { JournalIndex } from '../replica/journal-index.ts'
import { ReadPacer } from '../replica/read-pacer.ts'
import { RecordIndex } from '../replica/record-index.ts'
import type { Replica } from '../replica/replicas.ts'
import { ScanCounters } from '../replica/scan-reports.ts'
import { ReadyWork } from './ready-work.ts'
import type { RemoteClient } from './remote/client.ts'
import type { ClockReading } from './remote/protocol.ts'
import { WorkOffers } from './work-offers.ts'

export interface GroupPorts {
  readonly environment: Environment
  /** Undefined if every process has a replica of every group. */
  readonly remoteClient: RemoteClient | undefined
  clusterVersion(): number
  /** Whether the application defines an actor with this type. */
  isActorType(type: string): boolean
  /** Why the node of this process is not ready yet. */
  readonly waits: (() => string | undefined) | undefined
  /** In a client: the clock of a group, according to the latest handshake. */
  readonly clockReading?: ((group: string) => ClockReading | undefined) | undefined
}

/** A log position of each group. */
export type Points = ReadonlyMap<Group, number>

/** How long a reading of a remote group's clock is used. */
const maxReadingAgeMs = 1_000
/** Handshakes are a second and a round trip apart. */
const maxHandshakeAgeMs = 2_000

export class Group {
  readonly name: string
  readonly replica: Replica
  readonly changeStream: ChangeStream
  readonly indexes: Indexes
  readonly scans = new ScanCounters()
  readonly choices: Choices
  readonly journals: JournalIndex
  readonly records: RecordIndex
  readonly ready: ReadyWork
  readonly offers: WorkOffers
  readonly clock: ClusterClock
  readonly #ports: GroupPorts
  /** The last response to a `time` query, and when the query was sent, by the local clock. */
  #lastReading: { readonly askedAt: number; readonly keyCount: number } | undefined
  #timeQuery: Promise<void> | undefined

  constructor(replica: Replica, ports: GroupPorts, pacer: ReadPacer) {
    this.name = replica.group
    this.replica = replica
    this.changeStream = replica.changeStream
    this.indexes = new Indexes(this.changeStream, ports.environment, pacer)
    this.choices = new Choices(this.changeStream, () => shareOf(replica), ports.environment)
    this.journals = new JournalIndex(this.changeStream, ports.isActorType)
    this.records = new RecordIndex(this.changeStream, this.journals, () => ports.environment.nowMs())
    this.ready = new ReadyWork(this.changeStream, ports.environment, this.now)
    this.offers = new WorkOffers(this.changeStream, ports.environment, this.ready)
    this.clock = new ClusterClock(
      ports.environment,
      () => (this.isHere ? replica.time : undefined),
      ports.waits,
    )
    this.#ports = ports
  }

  /** Whether this process has a replica with the rows. It may lag. */
  get isHere(): boolean {
    const { replica } = this
    return (
      this.#ports.remoteClient === undefined ||
      (this.changeStream.hasState && replica.members.includes(replica.node))
    )
  }

  /** Whether the local replica has reached this log position, and knows the time. */
  has(point: number): boolean {
    if (this.#ports.remoteClient === undefined) return true
    return this.isHere && this.changeStream.point >= point && this.replica.time !== undefined
  }

  readonly unique = (): string => this.#ports.environment.unique()

  readonly allowsText = (): boolean => supports(this.#ports.clusterVersion(), 'textStates')

  readonly allowsMessageRows = (): boolean => supports(this.#ports.clusterVersion(), 'messageRows')

  get allowsShortJournals(): boolean {
    return supports(this.#ports.clusterVersion(), 'shortJournals')
  }

  /** By the clock of this group. */
  readonly now = (): ClusterTime => this.clock.now()

  /** The number of idempotency keys in the group (IK4). */
  get keyCount(): number {
    return this.isHere || this.#lastReading === undefined ? this.records.keyCount : this.#lastReading.keyCount
  }

  /**
   * [AP73] Resolves when `now` is fresh enough for a row that was just read; undefined if it already is. A group's clock
   * goes back if all members restart, so an earlier reading must not fire a timer.
   */
  timeFor(row: Row | undefined, caller: Caller): Promise<void> | undefined {
    if (this.has(0)) return undefined
    const nowMs = this.#ports.environment.nowMs()
    const { clockReading } = this.#ports
    if (!this.#hasReadingSince(nowMs - maxReadingAgeMs)) this.#observe(clockReading?.(this.name))
    const now = this.now()
    const maxAgeMs = clockReading?.(this.name) === undefined ? maxReadingAgeMs : maxHandshakeAgeMs
    const since = firstDue(row, now) <= now.latestMs ? nowMs : nowMs - maxAgeMs
    return this.#hasReadingSince(since) ? undefined : this.#refreshClock(since, caller)
  }

  #hasReadingSince(since: number): boolean {
    return this.#lastReading !== undefined && this.#lastReading.askedAt >= since
  }

  async #refreshClock(since: number, caller: Caller): Promise<void> {
    await this.#ports.remoteClient?.until(this, caller, async () => {
      this.#timeQuery ??= this.#queryTime().finally(() => {
        this.#timeQuery = undefined
      })
      await this.#timeQuery
      return this.#hasReadingSince(since) || undefined
    })
  }

  async #queryTime(): Promise<void> {
    const { environment, remoteClient } = this.#ports
    const response = await remoteClient?.round(this, { type: 'time' })
    this.#observe(response && { ...response, receivedAt: environment.nowMs() })
  }

  #observe(reading: ClockReading | undefined): void {
    if (reading === undefined || (this.#lastReading?.askedAt ?? Number.NEGATIVE_INFINITY) > reading.askedAt)
      return
    const { askedAt, receivedAt, keyCount, latestMs } = reading
    this.clock.set({ ...reading, latestMs: latestMs + receivedAt - askedAt }, receivedAt)
    this.#lastReading = { askedAt, keyCount }
  }
}

export class Groups {
  readonly all: readonly [Group, ...Group[]]
  readonly remoteClient: RemoteClient | undefined

  constructor(replicas: readonly Replica[], ports: GroupPorts) {
    const pacer = new ReadPacer(ports.environment)
    this.all = replicas.map(replica => new Group(replica, ports, pacer)) as [Group, ...Group[]]
    this.remoteClient = ports.remoteClient
  }

  /** The group of a row, or of all rows with a prefix that has a `/`. */
  of(row: string): Group {
    const { all } = this
    if (all.length === 1) return all[0]
    const at = placement(row)
    return all.find(({ replica }) => replica.shards.some(({ from, to }) => at >= from && at < to)) as Group
  }

  /** The groups of the actors of a type with this key or key prefix. The prefix `''` needs all of them. */
  ofKeys(type: string, prefix: string): readonly Group[] {
    return prefix === '' ? this.all : [this.of(rowKey(type, prefix))]
  }
}

/** A key of the group that never has a value. No actor has such a type. */
export function nowhereIn({ replica }: Group, { all }: Groups) {
  const place = all.length === 1 ? '' : `${replica.shards[0]?.from.toString(16).padStart(8, '0')}~`
  return { keyspace, key: `${place}/~` }
}

/** The same in all processes, in whichever order their options name the members. */
function shareOf({ node, members }: Replica): Share {
  return { at: Math.max(0, members.toSorted().indexOf(node)), of: Math.max(1, members.length) }
}
