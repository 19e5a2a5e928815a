/** The resource history of each node, built from its event log. */
import type { ResourceUsage } from '@synod/cli/edge'
import type { EventLogNote } from '@synod/cluster/recording'

export type Metric = Exclude<keyof ResourceUsage, 'release'> | 'requests' | 'commitMs'
type Values = Partial<Record<Metric, number>>

/** The worst values of an interval: the lowest free space, and the highest of the others. */
export interface Sample extends Readonly<Values> {
  readonly atMs: number
  /** When the uninterrupted period that contains this sample began. There is a gap between two periods. */
  readonly periodMs: number
}

export const sampleMs = 10_000
/** 24 hours. */
export const maxSamples = 8_640
/** Nodes write a record every second. */
const maxSilenceMs = 3_000

interface Series {
  readonly samples: Sample[]
  process: string
  usage?: ResourceUsage | undefined
}

interface Sections {
  readonly process?: ResourceUsage
  readonly node?: {
    readonly commitAgeMs?: number
    readonly ms?: number
    readonly commits?: { readonly p99Ms: number }
  }
  readonly requests?: Readonly<Record<string, Readonly<Record<string, number>>>>
}

export class ResourceHistory {
  readonly #series = new Map<string, Series>()

  add(notes: readonly EventLogNote[]): void {
    for (const note of notes) if (note.name === 'second' || note.name === 'more') this.#add(note)
  }

  /** The last sample of the node's latest process. */
  usage(node: string): ResourceUsage | undefined {
    return this.#series.get(node)?.usage
  }

  lastSeenMs(node: string): number | undefined {
    return this.#series.get(node)?.samples.at(-1)?.atMs
  }

  between(node: string, fromMs: number, toMs: number, stepMs: number): Sample[] {
    const result: Sample[] = []
    for (const sample of this.#series.get(node)?.samples ?? []) {
      if (sample.periodMs > toMs) break
      // The last sample may cover the end of the range.
      if (sample.atMs >= fromMs) append(result, { ...sample, atMs: Math.min(sample.atMs, toMs) }, stepMs)
      if (sample.atMs >= toMs) break
    }
    return result
  }

  #add(note: EventLogNote): void {
    const { node, process } = note
    const atMs = Math.round(note.atMs)
    const sections = note.attributes as Sections
    const series = this.#series.get(node) ?? { samples: [], process }
    this.#series.set(node, series)
    const { samples } = series
    // The clock was set back, or the log is being read again.
    while ((samples.at(-1)?.atMs ?? 0) > atMs + maxSilenceMs) samples.pop()
    const last = samples.at(-1)
    const isSameProcess = series.process === process
    const continues = last !== undefined && isSameProcess && atMs - last.atMs <= maxSilenceMs
    append(samples, { ...valuesOf(sections), atMs, periodMs: continues ? last.periodMs : atMs }, sampleMs)
    if (samples.length > maxSamples) samples.shift()
    series.usage = sections.process ?? (isSameProcess ? series.usage : undefined)
    series.process = process
  }
}

/** The first sample of a period is never merged, so that a gap keeps its length at every resolution. */
function append(samples: Sample[], sample: Sample, stepMs: number): void {
  const last = samples.at(-1)
  const isSameStep = last !== undefined && Math.floor(last.atMs / stepMs) >= Math.floor(sample.atMs / stepMs)
  if (!isSameStep || last.periodMs !== sample.periodMs || last.atMs === last.periodMs) {
    samples.push(sample)
    return
  }
  const merged = { ...last }
  for (const [name, value] of Object.entries(sample) as [keyof Sample, number][]) {
    merged[name] = (name === 'freeBytes' ? Math.min : Math.max)(last[name] ?? value, value)
  }
  samples[samples.length - 1] = merged
}

const outcomes = ['ok', 'refused', 'unavailable', 'unknown', 'gone']

function valuesOf({ process, node = {}, requests = {} }: Sections): Values {
  const { release: _release, ...usage }: Partial<ResourceUsage> = process ?? {}
  const counts = Object.values(requests).flatMap(route => outcomes.map(outcome => route[outcome] ?? 0))
  return {
    ...usage,
    requests: (counts.reduce((sum, count) => sum + count, 0) * 1_000) / (node.ms ?? 1_000),
    commitMs: Math.max(node.commits?.p99Ms ?? 0, node.commitAgeMs ?? 0),
  }
}
