/** A member of a running cluster, from which backups come. */
import type { ShardMap } from '@synod/actors'
import type { RunningNode } from '@synod/runtime/host'
import { freeBuffer } from '@synod/runtime/protocol'
import { type BackupEncryption, isBucket, recipientsOf } from '../config/backup.ts'
import { collect } from './collect.ts'
import type { Delta } from './delta.ts'
import type { DataDisk } from './disk-space.ts'
import { isStream, writeOwnBackup } from './file.ts'
import { type BackupFrame, type Begin, encodeFrame, guardFrames, isGuardGroup } from './format.ts'
import type { Asking } from './requests.ts'
import { SnapshotLost } from './snapshot-reader.ts'
import { nextSecond } from './time-format.ts'

export interface SourcePorts {
  readonly node: Pick<RunningNode, 'ask'> & Partial<Pick<RunningNode, 'node'>>
  readonly dataDisk?: DataDisk
  readonly cluster: string
  readonly encryption?: BackupEncryption | false | undefined
  readonly retention?: Begin['retention']
  readonly keyspaces: NonNullable<Begin['keyspaces']>
  /** As the directory has it now. Throws `Failure` if nobody can tell. */
  readonly map: () => Promise<ShardMap>
  clusterId(): string | null
  readonly isUpgraded?: boolean
  security?(): Begin['security']
  tokens?(): Begin['tokens']
  timeline(): Begin['timeline']
  /** The cluster version that this node has stored. */
  clusterVersion(): number
}

export interface ClusterAccess {
  readonly asker: Asking
  readonly map: ShardMap
  readonly clusterVersion: number
  readonly tokens?: Begin['tokens']
}

/** The bytes of a backup. A consumer that stops early must close the iterator. */
export interface BackupStream extends AsyncIterable<Uint8Array> {
  readonly estimatedBytes?: number | undefined
  /** The time of the cut, and the slot of each group. The slots are complete when the stream has been read. */
  readonly cut?: { readonly atMs: number; readonly slots: Readonly<Record<string, number>> }
}

const maxAttempts = 3

export class BackupSource {
  /** Set it when the node shuts down: restore points then need no majority, if there is one data group. */
  lastSlots: Asking['lastSlots']
  readonly #ports: SourcePorts
  #lastId = 0

  constructor(ports: SourcePorts) {
    this.#ports = ports
  }

  /** For further cuts. Throws `Failure` with what keeps the cluster from them. */
  async cluster(): Promise<ClusterAccess> {
    const asker = this.#asker()
    const map = await this.#ports.map()
    return { asker, map, clusterVersion: this.#ports.clusterVersion(), tokens: this.#ports.tokens?.() }
  }

  #asker(): Asking {
    const { node } = this.#ports
    return { ask: node.ask.bind(node), outside, every, localNode: node.node, lastSlots: this.lastSlots }
  }

  /** [BU44] Starts again if a snapshot is lost, unless the target cannot be rewound. */
  async writeTo(file: string, encryption: SourcePorts['encryption'] = this.#ports.encryption): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const stream = await this.begin(undefined, isBucket(file))
      try {
        await writeOwnBackup(file, stream, {
          encryption,
          dataDisk: this.#ports.dataDisk,
          estimatedBytes: stream.estimatedBytes,
        })
        return
      } catch (error) {
        if (!(error instanceof SnapshotLost) || attempt === maxAttempts || (await isStream(file))) throw error
        await outside.sleep(200 * attempt)
      }
    }
  }

  /**
   * Resolves when the cut is made. Throws `Failure` with what keeps the cluster from it.
   * For `hasTimeouts`, which all scheduled backups have, see `CollectOptions`.
   */
  async begin(sequence?: number, hasTimeouts: boolean = sequence !== undefined): Promise<BackupStream> {
    const { cluster, keyspaces, map, dataDisk } = this.#ports
    const frames = collect(
      this.#asker(),
      { cluster, keyspaces, map, madeMs: 0 },
      {
        hasTimeouts,
        work: dataDisk?.budget.of(`#${++this.#lastId}`),
      },
    )
    const first = (await frames.next()).value as Begin
    // [BU9] Everything in it began before this time.
    const begin = this.#header({ ...first, madeMs: nextSecond(Date.now()) }, sequence)
    const slots: Record<string, number> = {}
    const pieces = encoded([begin, ...guardFrames(begin.level)], frames, slots)
    return {
      estimatedBytes: begin.estimatedBytes,
      cut: { atMs: begin.madeMs, slots },
      [Symbol.asyncIterator]: () => pieces,
    }
  }

  /** The first backup of a timeline that continues its parent's. */
  delta({ begin, frames, slots }: Delta, sequence: number): BackupStream {
    const header = this.#header(begin, sequence)
    const all: BackupFrame[] = [header, ...guardFrames(header.level), ...frames, { type: 'end', groups: [] }]
    return {
      cut: { atMs: header.madeMs, slots },
      async *[Symbol.asyncIterator]() {
        yield* all.map(encodeFrame)
      },
    }
  }

  #header(first: Begin, sequence: number | undefined): Begin & { readonly level: number } {
    // [BU27] Read after the cut: no node writes a version before all nodes have stored it (LV1).
    const clusterVersion = this.#ports.clusterVersion()
    const timeline = this.#ports.timeline()
    const security = this.#ports.security?.()
    const tokens = this.#ports.tokens?.()
    const recipients = recipientsOf(this.#ports.encryption)
    const { retention } = this.#ports
    return {
      ...first,
      clusterId: this.#ports.clusterId(),
      level: clusterVersion,
      ...(this.#ports.isUpgraded === true && { isUpgraded: true }),
      ...(security && { security }),
      ...(tokens && { tokens }),
      ...(recipients && { recipients }),
      ...(retention && { retention }),
      ...(timeline && { timeline }),
      ...(sequence !== undefined && { sequence }),
    }
  }
}

/** Unlike a generator, this closes `others` even if it was never read. */
function encoded(
  first: BackupFrame[],
  others: AsyncGenerator<BackupFrame>,
  slots: Record<string, number>,
): AsyncIterator<Uint8Array> {
  return {
    async next() {
      const frame = first.shift() ?? (await others.next()).value
      if (frame === undefined) return { done: true, value: undefined }
      const value = encodeFrame(frame)
      if (frame.type === 'group' && !isGuardGroup(frame.group)) slots[frame.group] = frame.cut
      if (frame.type === 'blocks') freeBuffer(frame.blocks)
      return { value }
    },
    async return() {
      await others.return(undefined)
      return { done: true, value: undefined }
    },
  }
}

function every(intervalMs: number, run: () => void): () => void {
  const timer = setInterval(run, intervalMs).unref()
  return () => clearInterval(timer)
}

const outside = {
  nowMs: () => performance.now(),
  sleep: (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms)),
  unique: () => crypto.randomUUID(),
}
