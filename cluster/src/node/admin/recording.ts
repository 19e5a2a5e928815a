/** `/admin/recording`. `GET` sends the blocks of a recording, as `readBlocks` of the runtime reads them. */
import { ReadableStream } from 'node:stream/web'
import {
  type Position,
  type RecordingName,
  type Recordings,
  recordingNames,
  trimBlocks,
} from '@synod/runtime/host'
import type { Context } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import { principalIn } from '../gateway/http-request.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem } from '../gateway/problem.ts'
import { rejectViewer } from '../gateway/viewer-access.ts'
import { wholeOr } from './event-query.ts'

/** As `Response` takes it, in Node.js and in browsers. */
type Body = ConstructorParameters<typeof Response>[0]

export interface RecordingSource extends Pick<Recordings, 'read'> {
  readonly recorder: { isOn: boolean }
}

const withoutValues: readonly RecordingName[] = ['detail', 'requests', 'kept', 'tape']

/** `PUT /admin/recording` with `{"on": false}` or `{"on": true}`: for measuring what recording costs. */
export async function switchRecording(c: Context, { recorder }: RecordingSource): Promise<Response> {
  const { on } = parse(z.strictObject({ on: z.boolean() }), await jsonBody(c))
  recorder.isOn = on
  return c.json({ on })
}

/** Query: `file` (default `kept`), and that of `sendExcerpt`. */
export function sendRecording(c: Context, recordings: RecordingSource): Response {
  const name = recordingName(c, 'kept')
  return sendExcerpt(c, (fromMs, toMs, after) => recordings.read(name, fromMs, toMs, after))
}

/**
 * Query: `from` and `to` in Unix milliseconds (default: everything). `after` and `began` omit the records that the caller has
 *. Without them, `trim=true` omits those outside the time.
 */
export function sendExcerpt(
  c: Context,
  read: (fromMs: number, toMs: number, after: Position | undefined) => Iterable<Uint8Array>,
): Response {
  const fromMs = wholeOr(c.req.query('from'), 0)
  const toMs = wholeOr(c.req.query('to'), Number.MAX_SAFE_INTEGER)
  const position = positionOf(c.req.query('after'))
  const began = c.req.query('began')
  const after = position && began !== undefined ? { ...position, beganAt: wholeOr(began, 0) } : position
  const blocks = read(fromMs, toMs, after)
  const isTrimmed = after === undefined && c.req.query('trim') === 'true'
  return sendBlocks(isTrimmed ? trimBlocks(blocks, fromMs, toMs) : blocks)
}

export function sendBlocks(blocks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Response {
  // One block at a time, as the reader takes them, so that a slow reader costs no memory.
  return new Response(ReadableStream.from(blocks) as Body, {
    headers: { 'Content-Type': 'application/octet-stream' },
  })
}

function positionOf(text: string | undefined): Position | undefined {
  if (text === undefined) return undefined
  const [, sequence, words] = /^(\d{1,15}):(\d{1,9})$/.exec(text) ?? []
  if (sequence !== undefined) return { sequence: Number(sequence), words: Number(words) }
  throw new HttpProblem('after must be a block sequence number and a word count, such as 12:4500')
}

/** The recording that the parameter `file` names. Throws `HttpProblem` if the caller may not read it. */
export function recordingName(c: Context, fallback: RecordingName): RecordingName {
  const name = c.req.query('file') ?? fallback
  const found = recordingNames.find(known => known === name)
  if (found === undefined) {
    throw new HttpProblem(
      `there is no recording ${JSON.stringify(name)}: file is one of ${recordingNames.join(', ')}`,
    )
  }
  if (!withoutValues.includes(found)) rejectViewer(principalIn(c), 'recorded values')
  return found
}
