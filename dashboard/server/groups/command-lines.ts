/** A command of a log, in words that a person can read. */

export interface Command {
  readonly type: string
  readonly tx?: string
  readonly commit?: readonly { readonly tx: string }[]
  readonly abort?: readonly { readonly tx: string }[]
  readonly attempts?: readonly { readonly tx: string }[]
  readonly finished?: readonly { readonly tx: string }[]
  readonly operations?: readonly { readonly operation: Operation }[]
}

interface Operation {
  readonly op: string
  readonly keyspace: string
  readonly key: string
  readonly [detail: string]: unknown
}

export interface CommandView {
  readonly type: string
  readonly tx?: string
  /** Operation, key and value: `add`, `payment/88`, `−41, at least 0`. */
  readonly lines: readonly (readonly [op: string, key: string, value: string])[]
  /** How many are left out. */
  readonly more: number
}

const maxLines = 8
const longestValue = 80

export function commandView(command: Command): CommandView {
  const { type, tx } = command
  const lines = [...operations(command), ...transactions(command)]
  const shown = lines.slice(0, maxLines)
  return { type, ...(tx !== undefined && { tx }), lines: shown, more: lines.length - shown.length }
}

type Line = CommandView['lines'][number]

function operations({ operations = [] }: Command): Line[] {
  return operations.map(({ operation }) => {
    const { op, keyspace, key } = operation
    return [op, `${keyspace}/${key}`, wordsOf(operation)]
  })
}

/** Commands about transactions that were proposed before. */
function transactions({ commit = [], abort = [], attempts = [], finished = [] }: Command): Line[] {
  const named = (op: string, list: readonly { readonly tx: string }[]): Line[] =>
    list.map(({ tx }) => [op, tx, ''])
  return [
    ...named('commit', commit),
    ...named('abort', [...abort, ...attempts]),
    ...named('forget', finished),
  ]
}

function wordsOf({ op, value, amount, min, max, version, equals, exists, atLeast }: Operation): string {
  const text = (() => {
    if (op === 'add') {
      const bounds = [
        min === undefined ? '' : `, at least ${min}`,
        max === undefined ? '' : `, at most ${max}`,
      ]
      return `${Number(amount) < 0 ? '−' : '+'}${Math.abs(Number(amount))}${bounds.join('')}`
    }
    if (version !== undefined) return version === 0 ? 'does not exist' : `version ${version}`
    if (exists !== undefined) return exists === true ? 'exists' : 'does not exist'
    if (atLeast !== undefined) return `at least ${atLeast}`
    const given = equals ?? value
    return given === undefined ? '' : JSON.stringify(given)
  })()
  return text.length <= longestValue ? text : `${text.slice(0, longestValue)}…`
}
