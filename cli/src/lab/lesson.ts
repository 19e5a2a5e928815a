/** What a lesson consists of: a question, protocols that answer it, and what may happen to them. */
import { type Address, type AnyActorType, address, nodeId } from '@synod/runtime/protocol'
import type { SearchModel, World } from '@synod/runtime/search'
import type { overTime } from './over-time.ts'

export interface Lesson {
  readonly name: string
  /** Part of every link to a step. It changes when the steps do. */
  readonly version: number
  readonly statement: string
  readonly question: string
  /** Before the question: who does what, by machine, or in a sentence. */
  readonly story: string | Readonly<Record<string, string>>
  readonly protocols: Readonly<Record<string, Protocol>>
  readonly troubles: Readonly<Record<string, Trouble>>
  /** Stories that do the same on a running cluster (`cluster story`), with what they break. */
  readonly stories: Readonly<Record<string, string>>
  /** A protocol to begin with. Left out: the lesson takes no protocols of the reader. */
  readonly example?: string
  readonly overTime?: typeof overTime
  /** The name of the actor on a machine. Left out: that of the machine. */
  actorOf?(type: AnyActorType, machine: string): string
  /** Those that a protocol runs on, in the order in which they are drawn. */
  machinesOf(type: AnyActorType): readonly string[]
  /** The same workload and the same rules for all. `isWilling`: false if one machine cannot do its part. */
  model(type: AnyActorType, trouble?: Trouble, isWilling?: boolean): SearchModel<unknown>
  /** Throws if this is not how it must end when nothing goes wrong. */
  holdsWell(world: World, type: AnyActorType, isWilling: boolean): void
  /** Whether the answer is known. */
  isDecided(world: World, type: AnyActorType): boolean
  /** Whether nothing that may still happen matters. */
  isOver(world: World, type: AnyActorType): boolean
  /** How a step is drawn. Undefined: not at all. */
  phaseOf(step: unknown): Phase | undefined
  /** What it means for people that a machine ended with a step: `keeps the goods`. */
  endOf(machine: string, step: unknown): string
}

/** Without faults: the troubles bring their own. Every timer may count as a time-out. */
export const calm = {
  about: '',
  bounds: { crashes: 0, losses: 0, copies: 0, timers: { '*': 0 } },
  goals: {},
} satisfies Partial<SearchModel<unknown>>

/** The failure models that several lessons share. */
export const crashStop = { title: 'a machine crashes', term: 'crash-stop failure', kind: 'dies' } as const
export const delays = { title: 'messages are delayed', term: 'asynchronous network', kind: 'late' } as const

/** With so many troubles, a table has room for ✕ and ✓ only. */
export function isBrief({ troubles }: Lesson): boolean {
  return Object.keys(troubles).length > 2
}

/** Otherwise the protocols differ in what they allow, and not in what they cost. */
export function hasFaults({ troubles }: Lesson): boolean {
  return Object.values(troubles).some(({ kind }) => kind !== 'order')
}

/** The actor on a machine. */
export function actorOn(lesson: Lesson, type: AnyActorType, machine: string): Address {
  return address(nodeId(machine), type.type, lesson.actorOf?.(type, machine) ?? machine)
}

/** The sender of a request from outside the model. */
export function customerNamed(name: string): Address {
  return address(nodeId(name), 'customer', '')
}

/** How far a machine is, as its protocol describes it. Undefined if it is gone. */
export function stepOn(lesson: Lesson, world: World, type: AnyActorType, machine: string): unknown {
  const state = world.state(actorOn(lesson, type, machine))
  return state === undefined ? undefined : stepOf(type, state)
}

/** What a protocol says of itself: `ready`, `paid`, `cancelled` or anything else. */
export function stepOf(type: AnyActorType, state: unknown): unknown {
  return (type.describe(state) as { readonly step?: unknown } | null)?.step
}

/** `open`: nothing has happened to it. `held`: it keeps something back, and waits. */
export type Phase = 'open' | 'held' | 'done' | 'undone'

export interface Protocol {
  readonly title: string
  /** Two short sentences. */
  readonly summary: string
  /** Its file in `actors/src/lab/`. */
  readonly file?: string
  /** For each trouble: why it ends as it does, in three lines. */
  readonly why?: Readonly<Record<string, string>>
  readonly type: AnyActorType
}

export interface Trouble {
  /** As in "three-phase commit when messages are late". */
  readonly title: string
  /**
   * `dies`: one machine dies for good, and time-outs come only when nothing is on its way. `late`: messages and
   * time-outs come in any order. `order`: only messages do, and nobody dies.
   */
  readonly kind: 'dies' | 'late' | 'order'
  /** The textbook's word, for those who search for it. */
  readonly term?: string
  /** Who does what, if that is not the same for the whole lesson. */
  readonly story?: string
  /**
   * How many time-outs may come, one search after the other. Few of them are followed to the end, where a forgotten
   * promise shows. Many are needed for some troubles, and have too many situations to see all.
   */
  readonly timeOuts: readonly number[]
  /** What holds if nothing goes wrong. */
  readonly fine: string
}
