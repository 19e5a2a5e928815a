/**
 * Watches the messages of the actors for events without which a suite would prove little, and checks what they say of the
 * ends of logs. Changes nothing.
 */
import { replicaType } from '@synod/actors'
import {
  type ActorType,
  type Address,
  type AnyActorType,
  type Event,
  type NodeId,
  nodeOf,
} from '@synod/runtime/protocol'
import type { ReplicaState } from '../../actors/src/replica/state.ts'
import { pointerRow, type StatePointer } from '../../actors/src/replica/state-pointer.ts'
import { StoreReader } from '../../actors/src/replicated/store/store.ts'
import type { Attempt, Finish, Prepare, Submit } from '../../actors/src/transactions/messages.ts'
import { table, txKey } from '../../actors/src/transactions/rows.ts'
import { LogEnds } from './checks/log-ends.ts'
import { Overheard } from './overheard.ts'

type Fields = Readonly<Record<string, unknown>>

type Watch = (type: AnyActorType, reached: (goal: string) => void) => AnyActorType

export class Observed {
  /** Called in the turn in which a replica on this node goes on under other members. */
  onSuccession: ((node: NodeId) => void) | undefined
  readonly #reached: (goal: string) => void
  readonly #watch: Watch
  /** Transaction and attempt → the node of the leader that sent the prepares. */
  readonly #askedBy = new Map<string, string>()
  /** Group, transaction and attempt of the shares whose group has asked for the decision. */
  readonly #inDoubt = new Set<string>()
  readonly #ends = new LogEnds()

  /** `watch`: detects the special goals of a log's actors. */
  constructor(reached: (goal: string) => void, watch: Watch = type => type) {
    this.#reached = reached
    this.#watch = watch
  }

  actor(type: AnyActorType, name: string): AnyActorType {
    return type.type === replicaType ? this.#replica(type, name) : this.#watch(type, this.#reached)
  }

  #replica(type: ActorType<ReplicaState, Fields, unknown>, group: string): AnyActorType {
    const said = new Overheard('inquire')
    return {
      ...type,
      start: (start, rows, out) => {
        const state = type.start(start, rows, out)
        const pointer = rows.get(pointerRow) as StatePointer | undefined
        if (pointer && pointer.applied < state.host.applied)
          this.#reached('started with a file ahead of its pointer')
        return state
      },
      receive: (state, event: Event<Fields>, out) => {
        const { place, pending } = state
        if (event.kind === 'message') {
          this.#heard(group, event.from, event.message)
          if (isAnswered(state, event.message)) this.#reached('duplicate answered from the record')
        }
        this.#ends.around(state, event, () => type.receive(state, event, said.through(out)))
        if (state.place !== place) this.onSuccession?.(place.node)
        if (pending === undefined && state.pending !== undefined) this.#reached('slots waited to be applied')
        for (const { attempts } of said.messages) {
          for (const attempt of attempts as readonly Attempt[]) this.#inDoubt.add(nameOf(attempt, group))
        }
      },
    }
  }

  #heard(group: string, from: Address, message: Fields): void {
    switch (message.type) {
      case 'prepare': {
        const asked = nameOf((message as unknown as Prepare).share)
        if (!this.#askedBy.has(asked)) this.#askedBy.set(asked, nodeOf(from))
        break
      }
      case 'wound':
        this.#reached('wound')
        break
      case 'finish':
        this.#finish(group, from, message as unknown as Finish)
    }
  }

  #finish(group: string, from: Address, { commit, abort }: Finish): void {
    for (const attempt of commit) {
      const asker = this.#askedBy.get(nameOf(attempt))
      if (asker !== undefined && asker !== nodeOf(from)) this.#reached('finished by another node')
      if (this.#inDoubt.delete(nameOf(attempt, group))) this.#reached('in doubt, then committed')
    }
    for (const attempt of abort) {
      if (this.#inDoubt.delete(nameOf(attempt, group))) this.#reached('in doubt, then aborted')
    }
  }
}

/** Whether this member has already recorded an answer to the request. */
function isAnswered(state: ReplicaState, message: Fields): boolean {
  if (message.type !== 'submit') return false
  const store = new StoreReader(state.host.store)
  return table.records(store).get(txKey((message as unknown as Submit).id))?.outcome !== undefined
}

function nameOf({ tx, attempt }: Attempt, group = ''): string {
  return `${group} ${tx} ${attempt}`
}
