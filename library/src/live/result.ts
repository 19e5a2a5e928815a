/** An encoded result, and the frames that send it in full or as patches (SPEC.md, LQ14 and LQ21). */
import type { Frame, SharedBody } from './channel.ts'
import { diff } from './diff.ts'

export interface Result {
  /** The encoded `Outcome`. */
  readonly text: string
  /** Identifies it within the endpoint. */
  readonly version: number
  /** Each leads from its `base` version to that of the next one. So a subscriber that has skipped results can use them too. */
  readonly patches: readonly { readonly base: number; readonly text: string }[]
  readonly bytes: number
  /** The bytes that the send buffers of its subscribers share: by the index of the first patch, or -1 for `text`. */
  bodies?: Map<number, SharedBody>
}

export const noResult: Result = { text: '', version: 0, patches: [], bytes: 0 }

/** A smaller result fits into one packet anyway. */
const minPatchedLength = 1 << 10
const maxPatches = 16
/** A smaller result is cheaper to copy than to send in two fragments. */
const minSharedLength = 8 << 10

export function nextResult(previous: Result, text: string, version: number): Result {
  const bytes = Buffer.byteLength(text)
  if (Math.min(previous.text.length, text.length) < minPatchedLength)
    return { text, version, patches: [], bytes }
  const latest = { base: previous.version, text: JSON.stringify(diff(previous.text, text)) }
  const patches = [...previous.patches, latest].slice(-maxPatches)
  const patchBytes = (): number => patches.reduce((sum, patch) => sum + Buffer.byteLength(patch.text), 0)
  while (patchBytes() > bytes / 2) patches.shift()
  return { text, version, patches, bytes: bytes + patchBytes() }
}

export interface ResultHeader {
  readonly id: number
  readonly isStale: boolean
  readonly hasMore: boolean
  /** The version that the client can patch, or 0. */
  readonly base: number
  /** Whether the query has other subscribers. */
  readonly isShared: boolean
}

export function headOf({ id, isStale, hasMore }: ResultHeader): string {
  return `{"type":"result","id":${id},"isStale":${isStale}${hasMore ? ',"hasMore":true' : ''}`
}

export class ResultFrames {
  /** The subscribers of a query mostly have the same header, and so can share the bytes of its frame. */
  #last: { readonly header: ResultHeader; readonly version: number; readonly bytes: Buffer } | undefined

  frameOf(header: ResultHeader, result: Result): Frame {
    const { version, text, patches } = result
    if (this.#last?.version === version && isSameHeader(this.#last.header, header)) return this.#last.bytes
    const at = patches.findIndex(({ base }) => base === header.base)
    const head = `${headOf(header)},"${at === -1 ? 'outcome' : 'patches'}":`
    const parts = at === -1 ? [text] : patches.slice(at).map(patch => patch.text)
    const tail = (): string => (at === -1 ? `${text}}` : `[${parts}]}`)
    if (header.isShared && parts.reduce((sum, { length }) => sum + length, 0) >= minSharedLength) {
      const body = result.bodies?.get(at) ?? { bytes: Buffer.from(tail()), holders: 0 }
      result.bodies = (result.bodies ?? new Map()).set(at, body)
      return { head, body, length: head.length + body.bytes.length }
    }
    const bytes = Buffer.from(head + tail())
    this.#last = { header, version, bytes }
    return bytes
  }
}

function isSameHeader(a: ResultHeader, b: ResultHeader): boolean {
  return a.id === b.id && a.isStale === b.isStale && a.hasMore === b.hasMore && a.base === b.base
}
