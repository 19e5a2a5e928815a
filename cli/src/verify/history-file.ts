/** Checks a history of registers or lists that `load --history` recorded. */
import { closeSync, openSync, readSync } from 'node:fs'
import { decodeChunks } from '@synod/cluster/process/text-input.ts'
import { parseListHistory, parseRegisterHistory } from './checkers/history.ts'
import { checkLinearizability } from './checkers/linearizability.ts'
import { checkSerializability } from './checkers/serializability.ts'
import type { Finding } from './finding.ts'

const chunkBytes = 1 << 20

/** Throws `BadHistory` if the file is not a history, and `Failure` if it is not text. */
export function verifyHistory(file: string): Finding {
  return verifyLines(linesOf(file))
}

/** A history of a million operations has some 200 MB, so its text is never in memory as a whole. */
function* linesOf(file: string): Generator<string> {
  let rest = ''
  for (const text of decodeChunks(chunksOf(file), file)) {
    const lines = (rest + text).split('\n')
    rest = lines.pop() ?? ''
    yield* lines
  }
  yield rest
}

function* chunksOf(file: string): Generator<Buffer> {
  const descriptor = openSync(file, 'r')
  try {
    const chunk = Buffer.allocUnsafe(chunkBytes)
    for (let read = readSync(descriptor, chunk); read > 0; read = readSync(descriptor, chunk)) {
      yield chunk.subarray(0, read)
    }
  } finally {
    closeSync(descriptor)
  }
}

export function verifyLines(lines: Iterable<string>): Finding {
  const rest = lines[Symbol.iterator]()
  // Empty lines count, because an error names the number of its line.
  const before: string[] = []
  for (let next = rest.next(); next.done !== true; next = rest.next()) {
    before.push(next.value)
    if (next.value.trim() === '') continue
    const all = joined(before, rest)
    return /"txn"\s*:/.test(next.value) ? lists(all) : registers(all)
  }
  return { check: 'history', verdict: 'unknown', detail: 'the history is empty: there is nothing to check' }
}

function* joined(before: readonly string[], rest: Iterator<string>): Generator<string> {
  yield* before
  for (let next = rest.next(); next.done !== true; next = rest.next()) yield next.value
}

function registers(lines: Iterable<string>): Finding {
  const check = 'linearizability'
  const history = parseRegisterHistory(lines)
  const outcomes = count(history)
  const result = checkLinearizability(history)
  switch (result.verdict) {
    case 'ok':
      return {
        check,
        verdict: 'ok',
        detail: `${result.operations} operations on ${result.keys} registers (${outcomes})`,
      }
    case 'unknown':
      return { check, verdict: 'unknown', detail: `register ${result.key}: ${result.reason}` }
    case 'violated': {
      const { key, impossible } = result
      const detail = `register ${key}: no linearization explains ${JSON.stringify(impossible)}`
      return { check, verdict: 'violated', detail, evidence: result }
    }
  }
}

function lists(lines: Iterable<string>): Finding {
  const check = 'serializability'
  const history = parseListHistory(lines)
  const result = checkSerializability(history)
  if (result.verdict === 'ok') {
    return { check, verdict: 'ok', detail: `${result.transactions} transactions (${count(history)})` }
  }
  const [first] = result.anomalies
  const detail = `${result.anomalies.length} anomalies; the first is ${first?.type}: ${first?.message}`
  return { check, verdict: 'violated', detail, evidence: result.anomalies }
}

function count(history: readonly { readonly outcome: string }[]): string {
  const by = Map.groupBy(history, ({ outcome }) => outcome)
  return [...by].map(([outcome, { length }]) => `${length} ${outcome}`).join(', ')
}
