/**
 * A story breaks something on purpose, and says of each step what is expected (SPEC.md). Stories are data and functions
 * over a `Scene`. Nothing here needs Node.js.
 */
import type { FaultOrderInput } from '../launcher/faults/fault-requests.ts'
import type { Overview } from '../overview/overview.ts'

export interface Story {
  /** As in `cluster story NAME`. */
  readonly name: string
  readonly title: string
  readonly question: string
  readonly steps: readonly StoryStep[]
  /** What is expected when all faults are undone. */
  readonly healed: string
  /** How long the trouble lasts if nobody says, in a story that could go on for ever. */
  readonly seconds?: number
}

export interface StoryStep {
  /** `{leader}` stands for the node that plays this part. */
  readonly expected: string
  /** Resolves to what was seen, if it was expected. Throws `Unexpected` otherwise. */
  run(scene: Scene): Promise<string>
}

/** Something else happened. The message says what. */
export class Unexpected extends Error {
  override readonly name = 'Unexpected'
}

/** Thrown by a scene whose story was stopped. */
export class Stopped extends Error {
  override readonly name = 'Stopped'
}

/** Thrown by a scene whose cluster has ended. There is nothing left to undo. */
export class Ended extends Error {
  override readonly name = 'Ended'
}

/** The nodes by the parts they play: `{ leader: 'n1' }`. */
export type Cast = Record<string, string>

export interface Answered {
  readonly status: number
  /** JSON, or text. */
  readonly body: unknown
}

/** The running cluster, as a story sees and breaks it. */
export interface Scene {
  readonly nodes: readonly string[]
  readonly cast: Cast
  /** How long the trouble lasts, in a story that could go on for ever. */
  readonly seconds: number
  /** When this story last broke something, in Unix milliseconds. */
  brokenMs: number
  /** How many orders its users have paid. */
  readonly paid: number
  readonly checkoutsPerSecond: number
  /** Transactions that the story keeps an eye on. */
  followed: readonly string[]
  /** Throws `Ended`. */
  look(): Promise<Overview>
  /** Asks a node: `path` begins after `/admin`. */
  ask<Answer>(node: string, path: string): Promise<Answer>
  /** Sends one request of a client to a node. */
  call(node: string, method: 'GET' | 'PUT' | 'POST', path: string, body?: unknown): Promise<Answered>
  pause(ms: number): Promise<void>
  /** Users begin to buy, and go on until the data is proved. */
  openShop(users: number): Promise<void>
  fault(order: FaultOrderInput): Promise<void>
  /** One more node joins the cluster, or one that has left comes back. Resolves to its name. */
  join(): Promise<string>
  /** Resolves when the nodes have given all their groups to the others. */
  leave(nodes: readonly string[]): Promise<void>
  /** Resolves to the group of the shard, when it has arrived. `group`: as for `cluster move`. */
  move(shard: string, group: string): Promise<string>
  /** Undoes all faults, moves shards back, and lets the nodes leave that have joined. Throws `Ended`. */
  undo(): Promise<void>
  /** Takes the data of a node that is down. Returns its size in bytes. */
  loseDisk(node: string): number
  /** Ends the sale, and proves that everything adds up. */
  prove(): Promise<string>
  /** Shows what is seen before the step ends. */
  say(seen: string): void
}

/** Puts in the names of nodes, as far as they are known: `n1 dies`, `The leader dies`. */
export function spoken(text: string, cast: Cast): string {
  return text.replace(
    /\{(\w+)\}/g,
    (_, part: string, at: number) => cast[part] ?? `${at === 0 ? 'The' : 'the'} ${part}`,
  )
}
