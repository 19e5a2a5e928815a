/** Gets recordings of all nodes. For a node that does not answer, the launcher reads its files. */
import { Failure } from '@synod/cluster/process/failure.ts'
import { answerWithinMs, stoppedNodes } from './ask-nodes.ts'
import { type FoundCluster, type NodeAt, request } from './find-cluster.ts'

export interface RecordingsRequest {
  readonly file: 'detail' | 'requests' | 'kept' | 'tape' | 'values'
  /** Unix milliseconds by the clock of the node. */
  readonly fromMs: number
  readonly toMs?: number
  /** A node that has more sends nothing. */
  readonly maxBytes?: number
}

export interface Fetched extends NodeAt {
  /** Missing if neither the node nor a launcher has sent them. */
  readonly bytes?: Uint8Array
}

export async function fetchRecordings(
  found: FoundCluster,
  asked: (node: string) => RecordingsRequest,
): Promise<Fetched[]> {
  const stopped = await stoppedNodes(found)
  return Promise.all(
    found.nodes.map(async ({ id, url }) => {
      const { maxBytes, ...part } = asked(id)
      const query = queryOf(part)
      const own = stopped.has(id)
        ? undefined
        : await fetchBlocks(found, `${url}/admin/recording?${query}`, maxBytes)
      const bytes = own ?? (await fromLauncher(found, `${query}&node=${id}`, maxBytes))
      return { id, url, ...(bytes !== undefined && { bytes }) }
    }),
  )
}

/** The launcher's own tape. */
export function fetchLauncherEventLog(
  found: FoundCluster,
  fromMs: number,
  toMs?: number,
): Promise<Uint8Array | undefined> {
  return fromLauncher(found, queryOf({ file: 'tape', fromMs, ...(toMs !== undefined && { toMs }) }))
}

function queryOf({ file, fromMs, toMs }: RecordingsRequest): string {
  const until = toMs === undefined ? '' : `&to=${Math.ceil(toMs)}`
  return `file=${file}&from=${Math.max(0, Math.floor(fromMs))}${until}`
}

async function fromLauncher(
  found: FoundCluster,
  query: string,
  maxBytes?: number,
): Promise<Uint8Array | undefined> {
  return found.launcher === undefined
    ? undefined
    : fetchBlocks(found, `${found.launcher}/api/recording?${query}`, maxBytes)
}

/** Enough for 32 MB over a slow network. A node that has stopped by itself costs as much. */
const sentWithinMs = 10_000

/** Undefined if nobody answers, or if there is no such recording. */
async function fetchBlocks(
  { token }: FoundCluster,
  url: string,
  maxBytes = Number.POSITIVE_INFINITY,
): Promise<Uint8Array | undefined> {
  try {
    const timeoutMs = url.includes('file=tape') ? answerWithinMs : sentWithinMs
    const response = await request(url, { token, timeoutMs })
    return response.ok ? await bytesOf(response, maxBytes) : undefined
  } catch (error) {
    // A node that ends while it sends breaks the connection.
    if (error instanceof Failure || error instanceof TypeError || error instanceof DOMException)
      return undefined
    throw error
  }
}

/** Empty if there are more. */
async function bytesOf({ body }: Response, maxBytes: number): Promise<Uint8Array> {
  const parts: Uint8Array[] = []
  let size = 0
  for await (const part of body ?? []) {
    size += part.length
    if (size > maxBytes) return new Uint8Array()
    parts.push(part)
  }
  return Buffer.concat(parts, size)
}
