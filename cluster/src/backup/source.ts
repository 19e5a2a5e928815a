/** A member of a running cluster, from which backups come. */
import type { ShardMap } from '@synod/actors'
import type { RunningNode } from '@synod/runtime/host'
import { Failure } from '../process/failure.ts'
import { type Asking, collect } from './collect.ts'
import { type BackupFrame, type Begin, encodeFrame, guardFrames } from './format.ts'
import { nextSecond } from './moment-time.ts'

export interface SourcePorts {
  readonly node: Pick<RunningNode, 'ask' | 'storedLevel'>
  readonly cluster: string
  readonly keyspaces: NonNullable<Begin['keyspaces']>
  /** As the directory has it now. Throws `Failure` if nobody can tell. */
  readonly map: () => Promise<ShardMap>
  /** Connected nodes of releases that do not know cuts. */
  earlier(): readonly string[]
}

export class BackupSource {
  readonly #ports: SourcePorts

  constructor(ports: SourcePorts) {
    this.#ports = ports
  }

  /** For further cuts. Throws `Failure` with what keeps the cluster from them. */
  async cluster(): Promise<{ readonly asker: Asking; readonly map: ShardMap }> {
    return { asker: this.#asker(), map: await this.#ports.map() }
  }

  #asker(): Asking {
    const { node, earlier } = this.#ports
    const old = earlier()
    if (old.length === 0) return { ask: node.ask.bind(node), outside }
    throw new Failure(`${old.join(' and ')} run an earlier release: restart them with this one first`)
  }

  /** Resolves when the cut is made. Throws `Failure` with what keeps the cluster from it. */
  async begin(): Promise<AsyncIterable<Uint8Array>> {
    const { node, cluster, keyspaces, map } = this.#ports
    const frames = collect(this.#asker(), { cluster, keyspaces, map, madeMs: 0 })
    const begun = await frames.next()
    // Read after the cut: no node writes a level before all nodes have stored it (LV1).
    const guard = guardFrames(node.storedLevel())
    // [BU9] Everything in it began before this time.
    if (begun.value?.type === 'begin') begun.value = { ...begun.value, madeMs: nextSecond(Date.now()) }
    return encoded(begun, guard, frames)
  }
}

async function* encoded(
  first: IteratorResult<BackupFrame>,
  guard: readonly BackupFrame[],
  others: AsyncIterable<BackupFrame>,
): AsyncGenerator<Uint8Array> {
  if (first.done !== true) yield encodeFrame(first.value)
  yield* guard.map(encodeFrame)
  for await (const frame of others) yield encodeFrame(frame)
}

const outside = {
  nowMs: () => performance.now(),
  sleep: (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms)),
  unique: () => crypto.randomUUID(),
}
