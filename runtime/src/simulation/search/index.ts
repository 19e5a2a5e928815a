/** The bounded search alone, which also runs in a browser. */

export { formatCounterexample, messageText } from './counterexample.ts'
export type { Bounds, Flight, SearchModel, Seen, Step } from './model.ts'
export { World } from './model.ts'
export { type ArmedTimer, armedTimers, type Move, Moves } from './moves.ts'
export { copyOf, textOf } from './plain.ts'
export { type Broken, type SearchLimits, type SearchReport, search } from './search.ts'
export { RoundLimitError, settle } from './settling.ts'
export type { SearchNode } from './turns.ts'
