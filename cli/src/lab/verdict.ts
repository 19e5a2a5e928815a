/** Judges a protocol: one search for each trouble, and one run in which all goes well. */
import { type AnyActorType, errorMessage } from '@synod/runtime/protocol'
import {
  armedTimers,
  type Broken,
  type Flight,
  type Move,
  Moves,
  RoundLimitError,
  type SearchLimits,
  type SearchModel,
  type SearchReport,
  search,
} from '@synod/runtime/search'
import { checkPartitions, FastForward, maxSkippedTimeouts } from './deepening.ts'
import type { Lesson, Trouble } from './lesson.ts'

/** A search that finds nothing ends after this many. */
const maxStates = 100_000
const maxSteps = 100
const timeLimit = 'time limit reached'
/** A run that has not ended by then never will. */
const maxMessages = 1_000

export interface Verdict {
  /** `complete` and `bounded` pass. */
  readonly result: 'violated' | 'inconclusive' | 'bounded' | 'complete'
  /** What cut off a `bounded` or `inconclusive` search. */
  readonly bound: string | undefined
  readonly states: number
  /** Whether these are all that there are. */
  readonly isComplete: boolean
  readonly harm: Harm | undefined
}

export interface Harm {
  readonly words: string
  /** Without the death and what follows it. */
  readonly steps: number
  readonly way: readonly Move<unknown>[]
}

export function judge(
  lesson: Lesson,
  type: AnyActorType,
  trouble: Trouble,
  ends?: SearchLimits['ends'],
): Verdict {
  const model = lesson.model(type, trouble)
  const verdict = explore(model, trouble, ends)
  const crash = Object.values(lesson.troubles).find(({ kind }) => kind === 'dies')
  if (verdict.result !== 'bounded' || crash === undefined) return verdict

  // A longer wait does not make a protocol safe, so look beyond the timeout bound.
  const { states } = verdict
  const isCancelled = (): boolean => ends?.(states) === true
  const forward = new FastForward()
  const faster = forward.applyTo(model)
  const broken = checkPartitions(faster, isCancelled)
  const deeper = forward.hasSkipped ? explore(faster, trouble, ends) : verdict
  if (deeper.result === 'violated') return deeper
  if (broken !== undefined) return violated(states, broken)
  if (isCancelled()) return inconclusive(states, timeLimit)
  if (forward.isCutOff)
    return inconclusive(states, `still waiting after ${count(maxSkippedTimeouts)} timeouts`)
  const timeouts = Math.max(...trouble.timeOuts)
  if (recoveryExceeds(forward.applyTo(lesson.model(type, crash)), timeouts))
    return inconclusive(states, `recovery needs more than ${timeouts} timeouts`)
  // Fast-forwarding omits interleavings, so it cannot make a search complete.
  return deeper.isComplete ? verdict : deeper
}

export function passes({ result }: Verdict): boolean {
  return result === 'complete' || result === 'bounded'
}

/** One breadth-first search for each timeout bound of the failure model. */
function explore(model: SearchModel<unknown>, trouble: Trouble, ends: SearchLimits['ends']): Verdict {
  let verdict = inconclusive(0, 'no search ran')
  for (const timeouts of trouble.timeOuts) {
    const timers = Object.fromEntries(Object.keys(model.bounds.timers).map(key => [key, timeouts]))
    let isTimerCut = false
    const visit = ({ after: { nodes, used } }: Move<unknown>): void => {
      isTimerCut ||= nodes
        .flatMap(armedTimers)
        .some(({ key }) => (used.timers[key] ?? 0) >= (timers[key] ?? timers['*'] ?? 0))
    }
    // After a violation, only a shorter counterexample is of interest.
    const depth = (verdict.harm?.way.length ?? maxSteps + 1) - 1
    const report = searched(
      { ...model, bounds: { ...model.bounds, timers } },
      // The other failure models exclude early timeouts by definition, not by a bound.
      { depth, states: maxStates, ...(ends && { ends }), ...(trouble.kind === 'late' && { visit }) },
    )
    // A search that was ended early has seen less than the one before.
    const states = Math.max(verdict.states, Math.min(report.states, maxStates))
    if (report.broken !== undefined || verdict.harm === undefined)
      verdict = verdictOf(report, states, isTimerCut ? timeouts : undefined)
  }
  return verdict
}

/** `timeouts`: the timeout bound, if it kept a timer from firing. */
function verdictOf(report: SearchReport<unknown>, states: number, timeouts: number | undefined): Verdict {
  const { broken, exhausted, depth } = report
  if (broken?.error instanceof RoundLimitError)
    return inconclusive(states, `undecided after ${broken.error.rounds} rounds of timeouts`)
  if (broken !== undefined) return violated(states, broken)
  if (!exhausted && report.states < maxStates)
    return inconclusive(states, depth < maxSteps ? timeLimit : `limit of ${maxSteps} steps reached`)
  if (timeouts !== undefined) {
    const bound = `${timeouts} timeouts${exhausted ? '' : ` and ${count(maxStates)} states`}`
    return { result: 'bounded', bound, states, isComplete: false, harm: undefined }
  }
  if (!exhausted) return inconclusive(states, `limit of ${count(maxStates)} states reached`)
  return { result: 'complete', bound: undefined, states, isComplete: true, harm: undefined }
}

/** If recovery from a crash needs more timeouts than a search allows, that search has not checked the recovery. */
function recoveryExceeds(model: SearchModel<unknown>, rounds: number): boolean {
  if (model.settled === undefined) return false
  const limited = { ...model, rules: {}, settled: { ...model.settled, rounds } }
  return searched(limited, { depth: maxSteps, states: maxStates }).broken?.error instanceof RoundLimitError
}

function inconclusive(states: number, bound: string): Verdict {
  return { result: 'inconclusive', bound, states, isComplete: false, harm: undefined }
}

function violated(states: number, broken: Broken<unknown>): Verdict {
  return { result: 'violated', bound: undefined, states, isComplete: false, harm: harmOf(broken) }
}

function count(value: number): string {
  return value.toLocaleString('en')
}

function harmOf({ error, way }: Broken<unknown>): Harm {
  const death = way.findIndex(({ step }) => step.kind === 'leave')
  const isThrown = way.at(-1)?.outcome?.broken !== undefined
  return {
    words: isThrown ? `it throws "${error.message}"` : error.message,
    steps: death === -1 ? way.length : death,
    way,
  }
}

function searched(model: SearchModel<unknown>, limits: SearchLimits): SearchReport<unknown> {
  try {
    return search(model, limits)
  } catch (error) {
    throw new Unfit(error, [])
  }
}

export interface Costs {
  readonly messages: number
  readonly diskWrites: number
  /** Messages one after the other until the answer is known. */
  readonly hops: number
  readonly way: readonly Move<unknown>[]
}

/** The protocol fails without any fault. This is checked first, because a protocol that does nothing is always safe. */
export class Unfit extends Error {
  override readonly name = 'Unfit'
  /** The steps until then. */
  readonly way: readonly Move<unknown>[]

  constructor(cause: unknown, way: readonly Move<unknown>[]) {
    super(errorMessage(cause), { cause })
    this.way = way
  }
}

/** What was sent first arrives first. Throws `Unfit` if it does not end as it should, also when one machine refuses. */
export function costs(lesson: Lesson, type: AnyActorType): Costs {
  runWell(lesson, type, false)
  return runWell(lesson, type, true)
}

function runWell(lesson: Lesson, type: AnyActorType, isWilling: boolean): Costs {
  const way: Move<unknown>[] = []
  try {
    const model = lesson.model(type, undefined, isWilling)
    const moves = new Moves(model)
    let world = moves.first()
    let hops: number | undefined
    const open: [Flight, hops: number][] = world.flights.map(flight => [flight, 0])
    for (let next = open.shift(); next !== undefined; next = open.shift()) {
      if (way.length === maxMessages)
        throw Object.assign(new Error('it never stops sending messages'), { code: 'endlessMessages' })
      const [flight, hop] = next
      const move = moves.deliver(world, flight)
      way.push(move)
      if (move.outcome?.broken !== undefined) throw move.outcome.broken.error
      world = move.after
      if (lesson.isDecided(world, type)) hops ??= hop
      for (const sent of move.outcome?.sent ?? [])
        if (world.flights.includes(sent)) open.push([sent, hop + 1])
    }
    lesson.holdsWell(world, type, isWilling)
    const diskWrites = way.filter(({ outcome }) => outcome?.wrote).length
    return { messages: way.length - model.inputs.length, diskWrites, hops: hops ?? 0, way }
  } catch (error) {
    throw new Unfit(error, way)
  }
}
