/** Results that are not rates: times and sizes, where less is better. */
import { colour, table } from '../../cli/src/program/output.ts'

export interface Value {
  /** The measured value, for example `write after a kill, p99`. */
  readonly what: string
  readonly ours: number
  readonly unit: 'ns' | 'µs' | 'ms' | 's' | 'B' | 'kB' | 'MB' | '×' | 'instructions'
  /** Absent if this line has no peer, or if the peer is not installed. */
  readonly peer?: { readonly name: string; readonly value: number }
  /** The largest value that meets the goal. */
  readonly goal?: number
}

/** Compares two short times. `maxRatio`: the goal, as a multiple of the baseline. */
export function latencyRatio(
  what: string,
  ms: number,
  baseline: { readonly name: string; readonly ms: number },
  maxRatio?: number,
): Value {
  const peer = { name: baseline.name, value: baseline.ms * 1_000 }
  return {
    what,
    ours: ms * 1_000,
    unit: 'µs',
    peer,
    ...(maxRatio !== undefined && { goal: Math.round(maxRatio * peer.value) }),
  }
}

/** Undefined if there is no goal. */
export function meetsGoal({ ours, goal }: Value): boolean | undefined {
  return goal === undefined ? undefined : ours <= goal
}

/** Our value as a multiple of the peer's. */
export function timesPeer({ ours, peer }: Value): number | undefined {
  return peer === undefined ? undefined : ours / peer.value
}

export function valueTable(values: readonly Value[]): string {
  return table(values, [
    { title: '', value: value => value.what },
    { title: 'ours', right: true, value: value => sized(value.ours, value.unit) },
    { title: 'peer', right: true, value: value => value.peer && sized(value.peer.value, value.unit) },
    {
      title: 'ratio',
      right: true,
      value: value => timesPeer(value)?.toFixed(value.unit === 'instructions' ? 3 : 2),
    },
    { title: 'goal', value: goalText },
    { title: 'peer', value: value => value.peer?.name },
  ])
}

/** `740 ms`, `4.21 s`, `298 MB`. */
export function sized(value: number, unit: Value['unit']): string {
  return `${unit === 's' || unit === '×' ? value.toFixed(2) : Math.round(value).toLocaleString('en-US')} ${unit}`
}

function goalText(value: Value): string | undefined {
  if (value.goal === undefined) return undefined
  const verdict = meetsGoal(value) ? colour.green('met') : colour.red('missed')
  return `≤ ${value.goal} ${value.unit} ${verdict}`
}

/**
 * The value below which this share of all values lies. With few values, the largest one stands for the last percents.
 */
export function percentile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b)
  const found = sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))]
  if (found === undefined) throw new Error('there are no values to take a percentile of')
  return found
}
