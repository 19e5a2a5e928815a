/**
 * The end of a log, parsed and redacted for remote readers. Log lines never enter a recording, because errors may quote
 * values, and recordings are shared.
 */

import { open } from 'node:fs/promises'
import pino from 'pino'
import { z } from 'zod'
import { printableLines } from '../../text/printable.ts'

export interface LogLine {
  /** Time and level are absent in unstructured output, such as V8's out-of-memory report. */
  readonly atMs?: number
  readonly level?: string
  /** The message, followed by its fields as `name=value`. */
  readonly text: string
}

export const maxTailBytes = 64 << 10
const maxLines = 100
const maxLineLength = 1_000
const redacted = '[redacted]'

/** Returns the last `maxTailBytes` of a file, without a partial first line. */
export async function readLogTail(path: string): Promise<string> {
  const file = await open(path)
  try {
    const position = Math.max(0, (await file.stat()).size - maxTailBytes)
    const { buffer, bytesRead } = await file.read(Buffer.alloc(maxTailBytes), 0, maxTailBytes, position)
    const text = buffer.toString('utf8', 0, bytesRead)
    return position === 0 ? text : withoutFirstLine(text)
  } finally {
    await file.close()
  }
}

export function withoutFirstLine(text: string): string {
  return text.replace(/^[^\n]*\n?/, '')
}

/** Oldest first. Lines are redacted before they are truncated, so that no prefix of a secret remains. */
export function recentLines(tail: string, secrets: readonly (string | undefined)[]): LogLine[] {
  const lines = tail.split('\n').filter(line => line.trim() !== '')
  return lines.slice(-maxLines).map(line => {
    const parsed = parseLine(line)
    const text = printableLines(redact(parsed.text, secrets))
    return { ...parsed, text: text.length > maxLineLength ? `${text.slice(0, maxLineLength - 1)}…` : text }
  })
}

const structured = z.looseObject({
  time: z.iso.datetime(),
  level: z.number(),
  msg: z.string(),
  // Other properties of an error may hold a whole request.
  err: z.object({ message: z.string() }).optional().catch(undefined),
})

function parseLine(line: string): LogLine {
  try {
    // The `parameters` of an audit entry quote a request body, which may be a row of credentials.
    const {
      time,
      level,
      msg,
      err,
      node: _node,
      parameters: _body,
      ...rest
    } = structured.parse(JSON.parse(line))
    const fields = Object.entries({ ...rest, ...(err && { error: err.message }) }).map(
      ([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
    )
    const text = [msg, ...fields].join(' ')
    return { atMs: Date.parse(time), level: pino.levels.labels[level] ?? 'info', text }
  } catch {
    return { text: line }
  }
}

/** An application's errors may quote its own credentials. The first group of each pattern is kept. */
const credentials = [
  /(:\/\/)[^\s/]+(?=@)/g,
  /\b((?:bearer|basic) )[\w.~+/=-]{8,}/gi,
  /\b(synod_)[0-9a-f]{32,}/g,
  /(AGE-SECRET-KEY-)[\w-]{16,}/gi,
  // Header values contain spaces.
  /((?:authorization|cookie): )[^"'\n].*/gi,
  // A quoted value may contain escaped quotes, and may itself be escaped.
  /((?:secret|token|password|passwd|pwd|passphrase|authorization|cookie|signature|(?:api|access|secret|private)[_-]?key)\\?["']? ?[=:] ?)(?:"(?:\\.|[^"\\])*"|\\".*?(?<!\\)\\"|'[^']*'|[^\s&]+)/gi,
]

export function redact(text: string, secrets: readonly (string | undefined)[]): string {
  const forms = secrets.flatMap(secret => (secret ? [secret, JSON.stringify(secret).slice(1, -1)] : []))
  const withoutOwn = forms.reduce((rest, secret) => rest.replaceAll(secret, redacted), text)
  return credentials.reduce((rest, pattern) => rest.replace(pattern, `$1${redacted}`), withoutOwn)
}
