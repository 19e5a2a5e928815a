/** The journal of a saga: an actor with the steps that have happened, and the next one. */
import { type Json, sameJson } from '@synod/runtime/protocol'
import { actor, type Context } from '../actors/definition.ts'

/** After so long without progress, another process goes on. */
const silenceMs = 30_000
/** The same if somebody asks again. A proxy does, if the process has died. */
const askedSilenceMs = 5_000
/** How long the end is remembered, if there is room. */
export const rememberedMs = 24 * 3_600_000
/** Before the next try of a step that has failed. It doubles each time. */
const pauseMs = { first: 1_000, most: 60_000 } as const

/** What a step has returned. */
export interface Entry {
  readonly step: string
  readonly result?: Json | undefined
}

/** Why the saga does not happen. */
export interface Reason {
  readonly step: string
  readonly message: string
}

/** A step that keeps failing, since this time by the clock of the cluster. */
export interface Trouble extends Reason {
  readonly sinceMs: number
  readonly times: number
}

export interface JournalState {
  args: Json
  /** In their order. */
  done: Entry[]
  /** The next step. Empty before the begin and after the end. */
  next: string
  isLate: boolean
  /** No process works on it. */
  isIdle: boolean
  /** Somebody has asked again since the last step. */
  isAsked: boolean
  reason: Reason | null
  /** The steps whose calls must be undone yet. */
  undo: string[]
  trouble: Trouble | null
}

/** The one that is next. */
export function stepOf({ undo, next }: JournalState): string {
  return undo[0] ?? next
}

/** Another process has gone on, or the time is over. */
export class Overtaken extends Error {}

export function isOver({ next, reason, undo, done, isLate }: JournalState): boolean {
  if (reason !== null) return undo.length === 0
  return next === '' && done.length > 0 && !isLate
}

const first = (): JournalState => ({
  args: null,
  done: [],
  next: '',
  isLate: false,
  isIdle: false,
  isAsked: false,
  reason: null,
  undo: [],
  trouble: null,
})

interface Begin {
  readonly args: Json
  readonly step: string
  readonly delayMs?: number | undefined
  readonly withinMs?: number | undefined
}
interface Done extends Entry {
  /** The step after it, or empty. */
  readonly next: string
  readonly isChange: boolean
}
/** What the process tells of itself with each step. */
export interface Worker {
  /** How long the end is remembered, if this is the end. */
  readonly rememberMs: number
  /** It leaves the next step to another process. */
  readonly leaves: boolean
}

export function journalOf(type: string) {
  return actor({
    type,
    state: first,
    timers: {
      silence(journal, { timer }) {
        // `take` knows the time.
        if (!journal.isIdle)
          journal.trouble ??= { step: stepOf(journal), message: 'no answer', sinceMs: 0, times: 0 }
        journal.isIdle = true
        // Until a process takes it.
        timer('silence', pauseMs.first)
      },
      late(journal, { timer }) {
        Object.assign(journal, { isLate: true, isIdle: true })
        timer('silence', pauseMs.first)
      },
      forget(journal) {
        Object.assign(journal, first())
      },
    },
    on: {
      look: journal => journal,
      /** Returns undefined if nothing is to be done now. */
      begin(journal, { args, step, delayMs, withinMs }: Begin, { timer, key }) {
        if (journal.done.length > 0 || journal.next !== '') {
          if (!sameJson(journal.args, args)) {
            throw new TypeError(`${type} ${key} has begun with other arguments: use another key`)
          }
          const { isIdle, isAsked, trouble } = journal
          if (stepOf(journal) === '' || isIdle || isAsked || trouble !== null) return undefined
          journal.isAsked = true
          timer('silence', askedSilenceMs)
          return undefined
        }
        Object.assign(journal, { args, next: step, isIdle: delayMs !== undefined })
        timer('silence', delayMs ?? silenceMs)
        if (withinMs !== undefined) timer('late', withinMs)
        return delayMs === undefined ? journal : undefined
      },
      /** Lets a process go on, if none does. */
      take(journal, { nowMs }: { nowMs: number }, { timer }) {
        if (!journal.isIdle) return undefined
        if (journal.trouble?.sinceMs === 0) {
          journal.trouble = { ...journal.trouble, sinceMs: nowMs - silenceMs }
        }
        journal.isIdle = false
        timer('silence', silenceMs)
        return journal
      },
      /** The process leaves that works on it. */
      handOver(journal, _, { timer }) {
        if (journal.isIdle || stepOf(journal) === '') return
        journal.isIdle = true
        timer('silence', 0)
      },
      did(journal, { step, result, next, isChange, ...worker }: Done & Worker, context) {
        const isUnknown = journal.undo.includes(step) && journal.done.every(entry => entry.step !== step)
        if (journal.next !== step && !isUnknown) throw new Overtaken()
        // What has happened outside cannot be refused.
        if (isChange && journal.isLate) throw new Overtaken()
        journal.done.push({ step, result })
        if (journal.next === step) journal.next = next
        return goneOn(journal, context, worker)
      },
      failed(journal, { step, message, nowMs }: Reason & { nowMs: number }, { timer }) {
        const { sinceMs = nowMs, times = 0 } = journal.trouble ?? {}
        journal.trouble = { step, message, sinceMs, times: times + 1 }
        // The others need not wait for this one.
        if (journal.undo[0] === step) journal.undo.push(...journal.undo.splice(0, 1))
        timer('silence', Math.min(pauseMs.first * 2 ** times, pauseMs.most))
      },
      /** `undo`: the steps whose calls must be undone. */
      undo(journal, { reason, undo, ...worker }: Worker & { reason: Reason; undo: string[] }, context) {
        Object.assign(journal, { reason, undo, next: '' })
        return goneOn(journal, context, worker)
      },
      undid(journal, { step, ...worker }: Worker & { step: string }, context) {
        journal.undo = journal.undo.filter(name => name !== step)
        return goneOn(journal, context, worker)
      },
    },
  })
}

function goneOn(
  journal: JournalState,
  { timer, cancelTimer }: Context<'silence' | 'late' | 'forget'>,
  { rememberMs, leaves }: Worker,
): JournalState {
  Object.assign(journal, { isIdle: leaves, isAsked: false, trouble: null })
  if (isOver(journal)) {
    cancelTimer('silence')
    timer('forget', rememberMs)
  } else timer('silence', leaves ? 0 : silenceMs)
  if (journal.next === '') cancelTimer('late')
  return journal
}

export type SagaJournal = ReturnType<typeof journalOf>
