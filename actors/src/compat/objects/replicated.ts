/**
 * The short way to replicate an object: commands that change it, queries that read it, and a group of nodes. Commands
 * run exactly once, whichever node is asked and however often they are retried. (RIFL: a session numbers its commands,
 * and the answers are kept until the session has confirmed them.) Queries are linearizable.
 */
import {
  address,
  assert,
  flawOf,
  flawText,
  type NodeId,
  type Placement,
  type Synchronous,
  supports,
  synchronous,
} from '@synod/runtime/protocol'
import { defaultReplication, type GroupConfig } from '../../replicated/group.ts'
import type { ApplyContext, ReadonlyStore, StateMachine, Store } from '../../replicated/state-machine.ts'
import { groupActors } from '../../replications.ts'
import { ApplicationReader, ApplicationStore } from './application-store.ts'
import { applyOnce, type Invoke } from './once.ts'
import { onceLeader } from './once-leader.ts'
import { onceTable } from './once-rows.ts'

/**
 * Handlers are synchronous and deterministic: no randomness, no clocks except those of `context`, and no changes except
 * to the store. Values in the store are frozen: to change one, put a new one.
 */
export interface Definition {
  readonly commands: {
    readonly [name: string]: (store: Store, args: never, context: ApplyContext) => unknown
  }
  readonly queries: { readonly [name: string]: (store: ReadonlyStore, args: never) => unknown }
}

export interface ReplicationOptions {
  /** The name of the group. */
  readonly name: string
  readonly protocol?: string
  readonly replicas: readonly NodeId[]
  /** Leads when all is well. By default the first replica. */
  readonly preferred?: NodeId
}

export interface Replicated<D extends Definition> {
  readonly definition: D
  readonly group: GroupConfig
  /** The actors that every replica spawns. */
  readonly actors: readonly Placement[]
}

/**
 * ```ts
 * const counter = replicated(
 *   {
 *     commands: { add: (store, { by }: { by: number }) => {
 *       const count = Number(store.get('count') ?? 0) + by
 *       store.put('count', count)
 *       return count
 *     } },
 *     queries: { get: store => Number(store.get('count') ?? 0) },
 *   },
 *   { name: 'counter', replicas: [n1, n2, n3] },
 * )
 * ```
 *
 * @deprecated Use `actor` and `join` from `synod`, which add sharding, transactions and timers. This function still
 * works; its stored state is not migrated. See docs/reference/compatibility.md.
 */
export function replicated<D extends Definition>(
  definition: D & { commands: Synchronous<D['commands']>; queries: Synchronous<D['queries']> },
  options: ReplicationOptions,
): Replicated<D> {
  const { name, protocol = defaultReplication, replicas } = options
  const [first] = replicas
  if (first === undefined) throw new TypeError(`replicated ${name}: name at least one replica`)
  for (const node of replicas) address(node, 'learner', name)
  const group = { group: name, protocol, members: replicas, preferred: options.preferred ?? first }
  return {
    definition,
    group,
    actors: groupActors({ group }, machineOf(name, definition)),
  }
}

type Handler = (store: unknown, args: unknown, context?: ApplyContext) => unknown

export function machineOf(name: string, { commands, queries }: Definition): StateMachine {
  const handler = (handlers: Definition['commands'] | Definition['queries'], wanted: string): Handler => {
    assert(Object.hasOwn(handlers, wanted), `${name} has no ${wanted}`)
    return handlers[wanted] as Handler
  }
  const machine: StateMachine<Invoke, unknown> = {
    name,
    tables: [onceTable],
    apply: (store, command, context) =>
      applyOnce(store, command, context, () => {
        const handle = handler(commands, command.name)
        // [RM10] Keep the behaviour of the time when these commands were proposed.
        if (!supports(context.rules, 'storageLimits')) return handle(store, command.args, context)
        return answerOf(command.name, handle(new ApplicationStore(store), command.args, context))
      }),
    leader: onceLeader((store, query, args) =>
      answerOf(query, handler(queries, query)(new ApplicationReader(store), args)),
    ),
  }
  return machine as StateMachine
}

/** Checks a value that is stored as the answer, and sent. Throws if encoding would change it. */
function answerOf(name: string, value: unknown): unknown {
  const flaw = flawOf(synchronous(value, '', name), 'data')
  if (flaw !== undefined) throw new TypeError(flawText(`answer of ${name}`, flaw))
  return value
}
