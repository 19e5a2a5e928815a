/** A replica of a list under test, and the messages that it gets from the acceptor, the proposer and other replicas. */
import { nodeOf } from '@synod/runtime/protocol'
import { startActor, type TestActor, type TestActorOptions, type TestRows } from '@synod/runtime/testing'
import { at, batch, groupOf } from '../replicated/group.fixture.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { StoreReader } from '../replicated/store/store.ts'
import type { ReplicaConfig, ReplicaTuning } from './config.ts'
import { itemsOf, listMachine } from './list-machine.fixture.ts'
import type { OwnMessage } from './messages.ts'
import { replica } from './replica.ts'
import type { ReplicaState } from './state.ts'

type Rows = TestRows | Readonly<Record<string, unknown>>
/** The fixture itself sets `beside`. */
type Config = Omit<ReplicaConfig, 'beside'>

export function aReplica(
  machine: StateMachine,
  rows: Rows = {},
  options: TestActorOptions & { readonly config?: Config } = {},
) {
  const { config = groupOf(3), ...rest } = options
  const beside = { log: 'acceptor', lead: 'proposer' }
  const self = at('n1', 'learner')
  return startActor(replica(machine), { ...config, beside }, rows, { self, incarnation: '1-a', ...rest })
}

export type Replica = TestActor<ReplicaState, never, ReplicaConfig>
export const own = at('n1', 'acceptor')
export const proposer = at('n1', 'proposer')

export function list(tuning: Partial<ReplicaTuning> = {}, machine: StateMachine = listMachine): Replica {
  return aReplica(machine, {}, { config: groupOf(3, tuning) }) as unknown as Replica
}

/** From the acceptor beside the replica, unless the test says otherwise. */
export function tell(
  replica: Replica,
  message: OwnMessage | Record<string, unknown>,
  from = at(nodeOf(replica.self), 'acceptor'),
) {
  return replica.message(from, message as never)
}

/** The value of a slot with these appends. */
export function slot(...ids: string[]): Uint8Array {
  return batch(...ids.map(id => (id.startsWith('!') ? { id, poison: true } : { id })))
}

export function decided(replica: Replica, from: number, values: Uint8Array[], parts = {}) {
  const chosen = from + values.length - 1
  return tell(replica, { type: 'log.decided', from, values, more: false, chosen, ...parts })
}

export function items(replica: Replica): string[] {
  return itemsOf(new StoreReader(replica.state.host.store))
}

type Effects = Replica['started']

/** The armed timers that continue a write to a state file, or a paused apply. */
export function workTimers(replica: Replica): string[] {
  return [...replica.out.armed.keys()].filter(name => /^(flush$|apply$|written\/)/.test(name))
}

/** Completes all writes to state files. Returns `before` with their messages, rows and notes appended. */
export function settle(replica: Replica, before: Effects = replica.out.take()): Effects {
  let all = before
  for (let [name] = workTimers(replica); name !== undefined; [name] = workTimers(replica)) {
    const { sent, writes, notes } = replica.timer(name)
    all = {
      ...all,
      sent: [...all.sent, ...sent],
      writes: [...all.writes, ...writes],
      notes: [...all.notes, ...notes],
    }
  }
  return all
}

/** `tell`, with a disk that completes at once. */
export const tellSettled: typeof tell = (replica, ...rest) => settle(replica, tell(replica, ...rest))
export const decidedSettled: typeof decided = (replica, ...rest) => settle(replica, decided(replica, ...rest))
