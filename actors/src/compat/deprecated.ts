/** Exports of release 0.1.0 (`cdf0ece`), as wrappers over their replacements. */
import type { AnyActorType, Placement } from '@synod/runtime/protocol'
import { paxos } from '../paxos/replication.ts'
import { replica } from '../replica/replica.ts'
import type { LogConfig } from '../replicated/log.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { groupActors } from '../replications.ts'

/** @deprecated Use `Placement` from `@synod/runtime/protocol`. */
export type ActorToSpawn = Placement

/**
 * The acceptor, proposer and learner of one member of a Paxos group.
 * @deprecated Use {@link groupActors}, which takes the same arguments.
 */
export function paxosGroupActors(config: LogConfig, machine: StateMachine): Placement[] {
  return groupActors({ ...config, group: { ...config.group, protocol: paxos.name } }, machine)
}

/**
 * The learner of a Paxos group. Spawn it with the same name and configuration as its acceptor and proposer.
 * @deprecated Use {@link groupActors}, which returns all three actors.
 */
export function learner(machine: StateMachine): AnyActorType {
  const actor = replica(machine)
  const beside = { log: paxos.log, lead: paxos.lead }
  const start: typeof actor.start = (given, rows, out) =>
    actor.start({ ...given, config: { ...given.config, beside } }, rows, out)
  return { ...actor, start }
}
