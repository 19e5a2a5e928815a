/** The calls of the actors benchmark. Each actor is a counter, which the load generator checks like an account. */
import { add, below, type Operation, read, type Workload } from '../service/workloads.ts'

export const hotActor = 0
/** The keys are the hot actor, then the receivers of messages, and then all other actors. */
const receivers = 500
const firstActor = hotActor + 1 + receivers

export interface ActorWorkload extends Omit<Workload, 'next'> {
  /** It calls only the hot actor. */
  readonly isHot?: true
  /** `actors`: the number of actors to choose from. */
  next(actors: number): Operation
}

const addToAny = (actors: number): Operation => add(firstActor + below(actors))
const hot = { isHot: true, next: () => add(hotActor) } as const

/** The sender increments itself and, through a message, the receiver. */
function send(actors: number): Operation {
  const [from, to] = [firstActor + below(actors), hotActor + 1 + below(receivers)]
  return {
    path: `/send/${from}/${to}`,
    changes: [
      [from, 1],
      [to, 1],
    ],
  }
}

export const actorWorkloads: Readonly<Record<string, ActorWorkload>> = {
  add1: { title: 'add, 1 caller', callers: 1, next: addToAny },
  add: { title: 'add, 64 callers', callers: 64, next: addToAny },
  hot1: { ...hot, title: 'one hot actor, 1 caller', callers: 1, otherTargets: { workerd: 1 } },
  hot: { ...hot, title: 'one hot actor, 64 callers', callers: 64 },
  read: { title: 'read, 64 callers', callers: 64, next: actors => read(firstActor + below(actors)) },
  message: { title: 'message, 64 callers', callers: 64, sendsMessages: true, next: send },
}

export function createActors(actors: number): Operation[] {
  return Array.from({ length: actors }, (_, at) => add(firstActor + at))
}

export function createReceivers(): Operation[] {
  return Array.from({ length: receivers }, (_, at) => add(hotActor + 1 + at))
}
