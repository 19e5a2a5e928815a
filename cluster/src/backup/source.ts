/** A member of a running cluster, from which backups come. */
import type { ShardMap } from '@synod/actors'
import { newestLevel, type RunningNode } from '@synod/runtime/host'
import { Failure } from '../process/failure.ts'
import { type Asking, collect } from './collect.ts'
import { type BackupFrame, type Begin, encodeFrame, guardFrames } from './format.ts'
import { nextSecond } from './moment-time.ts'

export interface SourcePorts {
  readonly node: Pick<RunningNode, 'ask'>
  readonly cluster: string
  readonly keyspaces: NonNullable<Begin['keyspaces']>
  /** As the directory has it now. Throws `Failure` if nobody can tell. */
  readonly map: () => Promise<ShardMap>
  /** Connected nodes of releases that do not know cuts. */
  earlier(): readonly string[]
  clusterId(): string | null
  readonly isUpgraded?: boolean
  security?(): Begin['security']
  timeline(): Begin['timeline']
  /** The cluster level. Undefined while this node cannot know it. */
  level(map: ShardMap): number | undefined
}

export interface ClusterAccess {
  readonly asker: Asking
  readonly map: ShardMap
  readonly level: number
}

export class BackupSource {
  readonly #ports: SourcePorts

  constructor(ports: SourcePorts) {
    this.#ports = ports
  }

  /** For further cuts. Throws `Failure` with what keeps the cluster from them. */
  async cluster(): Promise<ClusterAccess> {
    const asker = this.#asker()
    const map = await this.#ports.map()
    return { asker, map, level: this.#level(map) }
  }

  /** [BU27] If the level is unknown, an earlier release must reject the backup rather than misread it. */
  #level(map: ShardMap): number {
    return this.#ports.level(map) ?? newestLevel
  }

  #asker(): Asking {
    const { node, earlier } = this.#ports
    const old = earlier()
    if (old.length === 0) return { ask: node.ask.bind(node), outside }
    throw new Failure(`${old.join(' and ')} run an earlier release: restart them with this one first`)
  }

  /** Resolves when the cut is made. Throws `Failure` with what keeps the cluster from it. */
  async begin(sequence?: number): Promise<AsyncIterable<Uint8Array>> {
    const { cluster, keyspaces, map } = this.#ports
    const frames = collect(this.#asker(), { cluster, keyspaces, map, madeMs: 0 })
    const first = (await frames.next()).value as Begin
    // Read after the cut: no node writes a level before all nodes have stored it (LV1).
    const level = this.#level(first.map)
    const timeline = this.#ports.timeline()
    const security = this.#ports.security?.()
    const begin: Begin = {
      ...first,
      // [BU9] Everything in it began before this time.
      madeMs: nextSecond(Date.now()),
      clusterId: this.#ports.clusterId(),
      level,
      ...(this.#ports.isUpgraded === true && { isUpgraded: true }),
      ...(security && { security }),
      ...(timeline && { timeline }),
      ...(sequence !== undefined && { sequence }),
    }
    return encoded([begin, ...guardFrames(level)], frames)
  }
}

async function* encoded(
  first: readonly BackupFrame[],
  others: AsyncIterable<BackupFrame>,
): AsyncGenerator<Uint8Array> {
  yield* first.map(encodeFrame)
  for await (const frame of others) yield encodeFrame(frame)
}

const outside = {
  nowMs: () => performance.now(),
  sleep: (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms)),
  unique: () => crypto.randomUUID(),
}
