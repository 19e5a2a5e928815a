/** Reads the snapshot of one group from one of its replicas, as frames of a backup (SPEC.md, BU42 to BU46). */
import {
  backupEdits,
  type GroupConfig,
  type GroupQuery,
  type GroupStatus,
  type SnapshotChunk,
} from '@synod/actors'
import { BlockFilter, InvalidData } from '@synod/runtime/host'
import { freeBuffer, type NodeId } from '@synod/runtime/protocol'
import { Failure } from '../process/failure.ts'
import type { BackupFrame } from './format.ts'
import { redactResponses, responseEdits } from './redact.ts'
import { type Asking, answerMs, ask, askForData, maxTries, pauseMs } from './requests.ts'

export interface SnapshotOptions {
  /** [BU29] Whether stored responses lose their keys and values, which could outlive an erased tenant. */
  readonly redacts: boolean
}

/** A new backup can succeed, with another replica. */
export class SnapshotLost extends Failure {}

/** A piece should occupy a link for about `targetMs`. */
const pieces = { minBytes: 16 << 10, maxBytes: 1 << 20, targetMs: 500 } as const
/** A replica holds its response while it writes a checkpoint, or verifies its file. */
const maxAttempts = { first: 3, later: 10 } as const
const maxWaitMs = 24_000

type ChunkRequest = Omit<Extract<GroupQuery, { type: 'group.rows' }>, 'type'>

/** Throws `Failure` if no member provides a snapshot. */
export async function openSnapshot(
  asker: Asking,
  { group, members }: GroupConfig,
  options: SnapshotOptions,
): Promise<SnapshotReader> {
  const asked = members.map(node => ask<GroupStatus>(asker, node, group, { type: 'group.status' }))
  const found = (await Promise.all(asked)).filter(status => status !== undefined)
  // The leader has the most to do, but blocks cost it less to read than to receive.
  const cost = ({ node, role }: GroupStatus): number =>
    Number(role === 'leader') - (node === asker.localNode ? 2 : 0)
  found.sort((a, b) => cost(a) - cost(b) || b.applied - a.applied)
  // [BU28] A lagging replica would copy deleted rows into the file.
  const latest = Math.max(...found.map(({ applied }) => applied))
  // [BU23] If no member has capacity for a new capture, slot 0 shares an existing one, and the log supplies the rest.
  for (const slot of [latest, 0]) {
    const request = { slot, offset: 0, maxBytes: pieces.minBytes }
    for (const { node, applied } of found) {
      if (node === asker.localNode && applied < slot) await waitForSlot(asker, node, group, slot)
      const chunk = await requestChunk(asker, node, group, request, maxAttempts.first)
      if (chunk) return new SnapshotReader(asker, node, group, chunk, options)
    }
  }
  throw new Failure(`no member of ${group} can provide a snapshot`)
}

/** A follower usually lags by one round trip, which is cheaper to wait for than a transfer. */
async function waitForSlot(asker: Asking, node: NodeId, group: string, slot: number): Promise<void> {
  for (let tries = 0; tries < maxTries; tries++) {
    const status = await ask<GroupStatus>(asker, node, group, { type: 'group.status' })
    if (status === undefined || status.applied >= slot) return
    await asker.outside.sleep(pauseMs)
  }
}

async function requestChunk(
  asker: Asking,
  node: NodeId,
  group: string,
  request: ChunkRequest,
  attempts: number,
): Promise<SnapshotChunk | null> {
  for (let attempt = 0; attempt < attempts; attempt++) {
    const waitMs = Math.min(maxWaitMs, answerMs * 2 ** attempt)
    const chunk = await askForData<SnapshotChunk | null>(
      asker,
      node,
      group,
      { type: 'group.rows', ...request },
      waitMs,
    )
    if (chunk !== undefined) return chunk
    // The link may be reconnecting.
    await asker.outside.sleep(100 * attempt)
  }
  return null
}

export class SnapshotReader {
  readonly node: NodeId
  readonly group: string
  readonly first: SnapshotChunk
  isEnded = false
  receivedBytes = 0
  readonly #asker: Asking
  readonly #options: SnapshotOptions
  /** Undefined if the replica has no state file yet, and so sends rows. */
  readonly #filter: BlockFilter | undefined
  #offset = 0
  #pieceBytes: number = pieces.minBytes

  constructor(asker: Asking, node: NodeId, group: string, first: SnapshotChunk, options: SnapshotOptions) {
    this.node = node
    this.group = group
    this.first = first
    this.#asker = asker
    this.#options = options
    if (first.blockBytes === undefined) return
    this.#filter = new BlockFilter(backupEdits(first.catalog, options.redacts ? responseEdits : {}))
  }

  get hasBlocks(): boolean {
    return this.#filter !== undefined
  }

  /** Throws `SnapshotLost` if the member is gone, or its data is corrupt. */
  async next(): Promise<BackupFrame> {
    const { group } = this
    const bytes = await this.#nextChunk()
    this.receivedBytes += bytes.length
    if (this.#filter === undefined)
      return { type: 'entries', group, entries: this.#options.redacts ? redactResponses(bytes) : bytes }
    try {
      const blocks = this.#filter.push(bytes)
      freeBuffer(bytes)
      if (this.isEnded && !this.#filter.isComplete) throw new InvalidData('its last block is missing')
      return { type: 'blocks', group, blocks }
    } catch (error) {
      if (!(error instanceof InvalidData)) throw error
      throw new SnapshotLost(
        `the snapshot of ${group} from ${this.node} is corrupt (${error.message}): try again`,
      )
    }
  }

  /** A replica releases a snapshot that is not read. */
  async keepAlive(): Promise<void> {
    if (this.isEnded) return
    await ask(this.#asker, this.node, this.group, { type: 'group.rows', ...this.#request(0) })
  }

  async #nextChunk(): Promise<Uint8Array> {
    const piece = this.#offset === 0 ? this.first : await this.#nextPiece()
    this.#offset += piece.count
    this.isEnded = this.#offset >= piece.total
    return piece.entries
  }

  #request(maxBytes: number): ChunkRequest {
    const { capture, slot } = this.first
    return { slot, capture, offset: this.#offset, maxBytes }
  }

  async #nextPiece(): Promise<SnapshotChunk> {
    const { node, group } = this
    const { outside } = this.#asker
    const startedMs = outside.nowMs()
    const piece = await requestChunk(
      this.#asker,
      node,
      group,
      this.#request(this.#pieceBytes),
      maxAttempts.later,
    )
    if (piece?.capture !== this.first.capture) {
      throw new SnapshotLost(
        `${node} no longer has its snapshot of ${group} (it is unreachable, short of disk space, or repairing a corrupt state file): try again`,
      )
    }
    const factor = Math.min(2, pieces.targetMs / (outside.nowMs() - startedMs))
    this.#pieceBytes = Math.min(
      pieces.maxBytes,
      Math.max(pieces.minBytes, Math.floor(factor * this.#pieceBytes)),
    )
    return piece
  }
}
