/** The result of a bench: our rates beside those of a peer or limit from the same run. */
import { colour, print, table } from '../../cli/src/program/output.ts'
import { describeMachine, type Machine } from './machine.ts'
import { meetsGoal, type Value, valueTable } from './value.ts'

export interface Measured {
  /** Per second. */
  readonly rate: number
  readonly p50Ms?: number
  readonly p99Ms?: number
  /** The processor time of one operation, for the servers and for the load generator. */
  readonly serverCpuUs?: number | undefined
  readonly loadCpuUs?: number | undefined
  /** Requests that were rejected without effect. They count for neither the rate nor the latency. */
  readonly rejected?: number
  readonly rejectedInWarmUp?: number
  /** The rate of each interleaved round. */
  readonly roundRates?: readonly number[]
  /** The warm-up reached its time limit before the rate was steady. */
  readonly isUnsteady?: boolean
}

export interface Figure {
  /** The measured load, for example `64 callers`. */
  readonly what: string
  readonly ours: Measured
  /** Absent if the peer is not installed, or if this line has none. */
  readonly peer?: Measured & { readonly name: string }
  readonly floor?: Floor
  /** The processor time of our servers for one operation, divided by the peer's. Default: of the figures above. */
  readonly cpuRatio?: number | undefined
}

/** Either a rate, or a multiple of the peer's rate. */
export type Floor = { readonly rate: number } | { readonly ratio: number }

export interface BenchReport {
  readonly bench: string
  readonly title: string
  readonly figures: readonly Figure[]
  /** Times and sizes. */
  readonly values?: readonly Value[]
  /** What was left out and how to install it; how to read the figures. */
  readonly notes: readonly string[]
}

export function ratio(figure: Figure): number | undefined {
  return figure.peer === undefined ? undefined : figure.ours.rate / figure.peer.rate
}

/** The lowest and the highest ratio of a single round. Undefined unless both sides ran the same two or more rounds. */
export function ratioRange({ ours, peer }: Figure): [min: number, max: number] | undefined {
  const [own = [], other = []] = [ours.roundRates, peer?.roundRates]
  if (own.length < 2 || own.length !== other.length) return undefined
  const ratios = own.map((rate, round) => rate / (other[round] as number))
  return [Math.min(...ratios), Math.max(...ratios)]
}

/** Undefined if there is no floor, or no peer to compare with. */
export function meetsFloor(figure: Figure): boolean | undefined {
  const { floor, ours } = figure
  if (floor === undefined) return undefined
  if ('rate' in floor) return ours.rate >= floor.rate
  const found = ratio(figure)
  return found === undefined ? undefined : found >= floor.ratio
}

/** Whether any floor or goal is missed. */
export function misses({ figures, values = [] }: BenchReport): boolean {
  return figures.some(figure => meetsFloor(figure) === false) || values.some(one => meetsGoal(one) === false)
}

export function printReport(report: BenchReport, machine: Machine): void {
  const { figures, values = [], notes } = report
  print(colour.bold(`${report.bench}: ${report.title}`))
  print(describeMachine(machine))
  if (figures.length > 0) print(figureTable(figures))
  if (values.length > 0) print(valueTable(values))
  for (const note of new Set([...figures.flatMap(unsteadyNotes), ...notes])) print(`  ${note}`)
  print('')
}

function unsteadyNotes({ what, ours, peer }: Figure): string[] {
  const names = [...(ours.isUnsteady ? ['Synod'] : []), ...(peer?.isUnsteady ? [peer.name] : [])]
  return names.map(name => `${what}: the rate of ${name} was not steady at the end of the warm-up`)
}

function figureTable(figures: readonly Figure[]): string {
  const ranges = figures.some(ratioRange) ? [{ title: 'range', right: true as const, value: rangeText }] : []
  const timed = figures.some(figure => figure.ours.p50Ms !== undefined)
  const times = timed
    ? [
        { title: 'p50 / p99 ms', right: true as const, value: (figure: Figure) => timesOf(figure.ours) },
        { title: 'peer p50 / p99', right: true as const, value: (figure: Figure) => timesOf(figure.peer) },
      ]
    : []
  const costs = figures.some(figure => figure.ours.serverCpuUs !== undefined)
    ? [
        { title: 'µs CPU +load', right: true as const, value: (figure: Figure) => costOf(figure.ours) },
        { title: 'peer', right: true as const, value: (figure: Figure) => costOf(figure.peer) },
        { title: 'ratio', right: true as const, value: (figure: Figure) => costRatio(figure)?.toFixed(2) },
      ]
    : []
  const rejections = figures.some(({ ours, peer }) => rejectionsOf(ours) ?? rejectionsOf(peer))
    ? [
        {
          title: 'rejected +warm-up',
          right: true as const,
          value: (figure: Figure) => rejectionsOf(figure.ours),
        },
        { title: 'peer', right: true as const, value: (figure: Figure) => rejectionsOf(figure.peer) },
      ]
    : []
  return table(figures, [
    { title: '', value: figure => figure.what },
    { title: 'ours /s', right: true, value: figure => count(figure.ours.rate) },
    { title: 'peer /s', right: true, value: figure => figure.peer && count(figure.peer.rate) },
    { title: 'ratio', right: true, value: figure => ratio(figure)?.toFixed(2) },
    ...ranges,
    ...times,
    ...costs,
    ...rejections,
    { title: 'floor', value: floorText },
    { title: 'peer', value: figure => figure.peer?.name },
  ])
}

function rangeText(figure: Figure): string | undefined {
  return ratioRange(figure)
    ?.map(bound => bound.toFixed(2))
    .join('–')
}

function rejectionsOf(measured: Measured | undefined): string | undefined {
  const { rejected = 0, rejectedInWarmUp = 0 } = measured ?? {}
  if (rejectedInWarmUp > 0) return `${count(rejected)} + ${count(rejectedInWarmUp)}`
  return rejected > 0 ? count(rejected) : undefined
}

function costRatio({ ours, peer, cpuRatio }: Figure): number | undefined {
  if (cpuRatio !== undefined) return cpuRatio
  return ours.serverCpuUs && peer?.serverCpuUs && ours.serverCpuUs / peer.serverCpuUs
}

function timesOf(measured: Measured | undefined): string | undefined {
  if (measured?.p50Ms === undefined || measured.p99Ms === undefined) return undefined
  return `${milliseconds(measured.p50Ms)} / ${milliseconds(measured.p99Ms)}`
}

function costOf(measured: Measured | undefined): string | undefined {
  if (measured?.serverCpuUs === undefined) return undefined
  return `${measured.serverCpuUs.toFixed(0)} + ${(measured.loadCpuUs ?? 0).toFixed(0)}`
}

function milliseconds(ms: number): string {
  return ms < 10 ? ms.toFixed(2) : ms.toFixed(0)
}

function floorText(figure: Figure): string | undefined {
  if (figure.floor === undefined) return undefined
  const text = 'rate' in figure.floor ? `${count(figure.floor.rate)}/s` : `${figure.floor.ratio} × peer`
  const met = meetsFloor(figure)
  return met === undefined
    ? `${text} (no peer)`
    : `${text} ${met ? colour.green('met') : colour.red('missed')}`
}

/** `9,412` or `1.76 M`. */
export function count(rate: number): string {
  return rate >= 1e6 ? `${(rate / 1e6).toFixed(2)} M` : Math.round(rate).toLocaleString('en-US')
}
