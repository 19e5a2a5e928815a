/** Reads the logs of Jepsen's register tests, to compare this checker's answers with those of other checkers. */
import { BadHistory, type RegisterOperation, type Value } from './history.ts'

const linePattern = /^INFO\s+jepsen\.util - (\d+)\s+:(invoke|ok|fail|info)\s+:(read|write|cas)\s+(.*)$/
const valuePattern = /^(nil|-?\d+)$/
const pairPattern = /^\[(nil|-?\d+) (nil|-?\d+)\]$/

interface Invoked {
  readonly client: string
  readonly at: number
  readonly what: string
  readonly argument: string
}

/**
 * One register. The line number stands for the time. An operation that never ended, or ended in `:info`, is unknown.
 */
export function parseJepsenLog(text: string): RegisterOperation[] {
  const operations: RegisterOperation[] = []
  const open = new Map<string, Invoked>()
  for (const [i, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue
    const match = linePattern.exec(line.trim())
    if (!match) throw new BadHistory(i + 1, `not a line of a Jepsen register log: ${line}`)
    const [, client = '', kind, what = '', argument = ''] = match
    // The other kinds can carry an error, such as `:timed-out`, instead of a value.
    if (
      (kind === 'invoke' || kind === 'ok') &&
      !(what === 'cas' ? pairPattern : valuePattern).test(argument)
    ) {
      throw new BadHistory(i + 1, `invalid value for ${what}: ${argument}`)
    }
    if (kind === 'invoke') {
      if (open.has(client)) throw new BadHistory(i + 1, `process ${client} already has an open operation`)
      open.set(client, { client, at: i, what, argument })
      continue
    }
    const invoked = open.get(client)
    if (invoked?.what !== what)
      throw new BadHistory(i + 1, `process ${client} ends an operation that it did not begin`)
    open.delete(client)
    operations.push(
      operationOf(invoked, kind === 'info' ? undefined : { at: i, failed: kind === 'fail', argument }),
    )
  }
  for (const invoked of open.values()) operations.push(operationOf(invoked, undefined))
  return operations
}

function operationOf(
  { client, at, what, argument }: Invoked,
  end: { at: number; failed: boolean; argument: string } | undefined,
): RegisterOperation {
  const common = { client, key: 'register', call: at, return: end?.at }
  const outcome = end ? 'ok' : 'unknown'
  if (what === 'read') {
    if (end?.failed) return { ...common, op: 'get', outcome: 'fail' }
    return { ...common, op: 'get', outcome, output: end ? parseValue(end.argument) : undefined }
  }
  if (what === 'write') {
    return { ...common, op: 'put', outcome: end?.failed ? 'fail' : outcome, value: parseValue(argument) }
  }
  // A compare-and-set "fails" if the register had a different value. That is an answer, too, and must be explained.
  const [from = 'nil', to = 'nil'] = argument.replace(/[[\]]/g, '').split(' ')
  const swapped = end ? !end.failed : undefined
  return { ...common, op: 'cas', outcome, from: parseValue(from), value: parseValue(to), swapped }
}

function parseValue(text: string): Value {
  return text === 'nil' ? null : Number(text)
}
