/** Turns the bytes of the input into text, lines and JSON objects. */

import { changedInteger } from '@synod/cluster/node/gateway/plain-json.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { ChunkDecoder } from '@synod/cluster/process/text-input.ts'
import { isFields } from '@synod/library/data/model/actors/row.ts'
import { errorMessage } from '@synod/runtime/errors'
import { excerpt, InvalidRow } from './record.ts'

export type Fields = Readonly<Record<string, unknown>>

/** A row of the input. `fields` throws `InvalidRow`. */
export interface InputRow {
  readonly line: number
  /** The position in a JSON array, from 1. The whole array may be on one line. */
  readonly element?: number
  fields(): Fields
}

/** The largest value, with each character escaped, fits. */
export const maxRowLength = 8 << 20

/** A problem that prevents reading further. */
export function invalidInput(message: string): Failure {
  return new Failure(message, exitCode.usage)
}

/** By their first bytes, in hexadecimal. */
const binaryFormats: Readonly<Record<string, string>> = {
  '504b0304': 'a workbook or a ZIP archive: save the sheet as CSV',
  d0cf11e0: 'an Excel workbook: save the sheet as CSV',
  '1f8b': 'compressed: pipe it through gunzip, and import standard input (-)',
  '28b52ffd': 'compressed: pipe it through unzstd, and import standard input (-)',
}

/**
 * Line endings become line feeds. If the first one already is, the text is unchanged, because a cell may contain CR.
 * The same holds with `keepsReturns`, for a table whose first line is data.
 */
export async function* decodeInput(
  bytes: AsyncIterable<Buffer>,
  encoding?: string,
  keepsReturns = false,
): AsyncGenerator<string> {
  const remedy = 'name its encoding, as in --encoding windows-1252, or save it as UTF-8'
  const decoder = new ChunkDecoder('the input', { encoding, remedy })
  let isFirst = true
  let endedWithReturn = false
  let firstEnding: string | undefined
  const normalize = (text: string): string => {
    firstEnding ??= /[\r\n]/.exec(text)?.[0]
    if (keepsReturns || firstEnding !== '\r') return text
    const rest = endedWithReturn && text.startsWith('\n') ? text.slice(1) : text
    if (text !== '') endedWithReturn = text.endsWith('\r')
    return rest.replace(/\r\n?/g, '\n')
  }
  for await (const chunk of bytes) {
    if (isFirst) rejectBinary(chunk)
    isFirst = false
    yield normalize(decoder.write(chunk))
  }
  yield normalize(decoder.end())
}

function rejectBinary(start: Buffer): void {
  for (const [magic, description] of Object.entries(binaryFormats)) {
    if (start.toString('hex', 0, 4).startsWith(magic)) throw invalidInput(`the input is ${description}`)
  }
}

/** Reads at least `length` characters, unless the text ends, and leaves the rest in `text`. */
export async function readStart(text: AsyncIterator<string>, length: number): Promise<string> {
  let start = ''
  while (start.length < length) {
    const next = await text.next()
    if (next.done) break
    start += next.value
  }
  return start
}

/** Yields the lines of each chunk together. `remedy` ends the message about a line that is too long. */
export async function* readLines(text: AsyncIterable<string>, remedy: string): AsyncGenerator<string[]> {
  let count = 0
  let rest = ''
  for await (const chunk of text) {
    const lines = chunk.split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop() as string
    count += lines.length
    yield lines
    if (rest.length > maxRowLength)
      throw invalidInput(`line ${count + 1} exceeds ${maxRowLength >> 20} MiB: ${remedy}`)
  }
  if (rest !== '') yield [rest]
}

/** Yields the rows of each chunk together. Blank lines are ignored. */
export async function* readNdjson(text: AsyncIterable<string>): AsyncGenerator<InputRow[]> {
  let line = 0
  for await (const lines of readLines(text, 'write one JSON object per line')) {
    const rows: InputRow[] = []
    for (const one of lines) {
      line += 1
      // This also removes the byte order marks of concatenated files.
      const json = one.trim()
      if (json !== '') rows.push({ line, fields: () => parseObject(json) })
    }
    yield rows
  }
}

/** Throws `InvalidRow`. */
export function parseObject(text: string): Fields {
  const value = parseJson(text)
  if (!isFields(value)) throw new InvalidRow(`expected a JSON object, but found ${excerpt(value)}`)
  return value
}

/** Throws `InvalidRow`, also for an integer that would be rounded. */
export function parseJson(text: string): unknown {
  let value: unknown
  let rounded: string | undefined
  try {
    value = JSON.parse(text)
    rounded = changedInteger(text)
  } catch (error) {
    throw new InvalidRow(`invalid JSON: ${errorMessage(error).replace(/ \(line \d+ column \d+\)/, '')}`)
  }
  if (rounded === undefined) return value
  throw new InvalidRow(`${rounded.slice(0, 40)} would be rounded to ${Number(rounded)}: write it as a string`)
}

/** The field that holds the key: the requested one, or else `key` or `id`. An exact match precedes one in another case. */
export function findKeyField(names: readonly string[], requested: string | undefined): string | undefined {
  for (const wanted of requested === undefined ? ['key', 'id'] : [requested]) {
    const found = names.includes(wanted)
      ? wanted
      : names.find(name => name.toLowerCase() === wanted.toLowerCase())
    if (found !== undefined) return found
  }
  return undefined
}

export function missingKeyField(names: readonly string[], requested: string | undefined): string {
  const wanted = requested === undefined ? '"key" or "id"' : excerpt(requested)
  return `there is no field ${wanted} among ${excerpt(names)}: name the field that holds the key with --key`
}
