/** Keyset pagination of completed requests, by start time and then span ID. */
import type { FoundRequest } from '@synod/cli'
import type { Requests } from './requests.ts'

/** `<start time>_<span ID>`: a page continues after this request. */
export const cursorPattern = /^\d{1,15}(\.\d+)?_[0-9a-f]*$/

const batchSize = 250
/** Bounds the search for one page when many requests share a timestamp. */
const maxBatches = 8
const searchedMs = 86_400_000

type Position = Pick<FoundRequest, 'atMs' | 'spanId'>

interface Page {
  readonly requests: readonly FoundRequest[]
  /** Absent on the last page. */
  readonly older?: string
  /** Nodes that did not respond. */
  readonly missing: readonly string[]
}

export function cursorOf({ atMs, spanId }: Position): string {
  return `${atMs}_${spanId}`
}

export function newestFirst(one: Position, other: Position): number {
  return other.atMs - one.atMs || other.spanId.localeCompare(one.spanId)
}

export async function pageBefore(
  source: Pick<Requests, 'find'>,
  cursor: string,
  size: number,
): Promise<Page> {
  const [time, spanId = ''] = cursor.split('_')
  let position: Position = { atMs: Number(time), spanId }
  const matches: FoundRequest[] = []
  for (let batch = 1; ; batch++) {
    const toMs = Math.ceil(position.atMs)
    const { requests, missing } = await source.find({
      fromMs: Math.max(0, toMs - searchedMs),
      toMs,
      order: 'newest',
      limit: batchSize,
    })
    const isLast = requests.length < batchSize
    // A timestamp can shift slightly when the recorder copies the request into a block with another clock reading.
    const older = requests
      .filter(one => one.spanId !== position.spanId && newestFirst(position, one) < 0)
      .sort(newestFirst)
    // The limit may have split the requests that share the oldest timestamp. The next batch has all of them.
    const complete = older.filter(({ atMs }) => isLast || atMs !== older.at(-1)?.atMs)
    const scanned = complete.length > 0 ? complete : older
    matches.push(...scanned)
    position = scanned.at(-1) ?? { atMs: toMs - 1, spanId: 'f'.repeat(17) }
    const page = { requests: matches.slice(0, size), missing }
    if (matches.length > size) return { ...page, older: cursorOf(page.requests.at(-1) ?? position) }
    if (isLast) return page
    if (batch === maxBatches) return { ...page, older: cursorOf(position) }
  }
}
