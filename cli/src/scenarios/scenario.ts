/** A fault scenario injects faults, and states the expected outcome of each step. Needs no Node.js API. */
import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
import type { Overview } from '../overview/overview.ts'

export interface Scenario {
  /** As in `cluster story NAME`. */
  readonly name: string
  readonly title: string
  readonly question: string
  readonly steps: readonly ScenarioStep[]
  /** The expected outcome of clearing all faults. */
  readonly healed: string
  /** The default duration of the faults, if the scenario has no fixed length. */
  readonly seconds?: number
}

export interface ScenarioStep {
  /** `{leader}` stands for the node with that role. */
  readonly expected: string
  /** Resolves to the observed outcome, or throws `Unexpected`. */
  run(context: ScenarioContext): Promise<string>
}

/** The message describes the observed outcome. */
export class Unexpected extends Error {
  override readonly name = 'Unexpected'
}

/** Thrown by the context after the scenario was stopped. */
export class Stopped extends Error {
  override readonly name = 'Stopped'
}

/** Thrown by the context after the cluster has stopped, which leaves nothing to undo. */
export class Ended extends Error {
  override readonly name = 'Ended'
}

/** Nodes by role: `{ leader: 'n1' }`. */
export type Roles = Record<string, string>

export interface NodeResponse {
  readonly status: number
  /** JSON, or text. */
  readonly body: unknown
}

/** The operations of a scenario on the running cluster. */
export interface ScenarioContext {
  readonly nodes: readonly string[]
  readonly cast: Roles
  /** The duration of the faults, if the scenario has no fixed length. */
  readonly seconds: number
  /** When the last fault was injected, in Unix milliseconds. */
  brokenMs: number
  /** The number of orders that the scenario's users have paid. */
  readonly paid: number
  readonly checkoutsPerSecond: number
  /** The transactions that the scenario tracks. */
  followed: readonly string[]
  /** Polls the cluster. Throws `Ended`. */
  look(): Promise<Overview>
  /** Queries a node. `path` is relative to `/admin`. */
  ask<Answer>(node: string, path: string): Promise<Answer>
  /** Sends one client request to a node. */
  call(node: string, method: 'GET' | 'PUT' | 'POST', path: string, body?: unknown): Promise<NodeResponse>
  pause(ms: number): Promise<void>
  /** Starts the checkout workload, which runs until the final check. */
  openShop(users: number): Promise<void>
  fault(order: FaultOrderInput): Promise<void>
  /** Adds a new or previously drained node. Resolves to its name. */
  join(): Promise<string>
  /** Drains the nodes. */
  leave(nodes: readonly string[]): Promise<void>
  /** Moves a shard, and resolves to its new group. `group`: as for `cluster move`. */
  move(shard: string, group: string): Promise<string>
  /** Clears all faults, moves shards back, and drains the added nodes. Throws `Ended`. */
  undo(): Promise<void>
  /** Removes the data of a node that is down. Returns its size in bytes. */
  loseDisk(node: string): number
  /** Stops the workload, and runs the final consistency check. */
  prove(): Promise<string>
  /** Reports the progress of the current step. */
  say(seen: string): void
}

/** Replaces each role with its node, if known: `n1 dies`, `The leader dies`. */
export function fillRoles(text: string, cast: Roles): string {
  return text.replace(
    /\{(\w+)\}/g,
    (_, role: string, at: number) => cast[role] ?? `${at === 0 ? 'The' : 'the'} ${role}`,
  )
}
