/** A replica of plain keys and values, for tests of rows on disk. */

import { batch, groupOf } from '../replicated/group.fixture.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { liveEntries } from '../replicated/store/store.ts'
import type { ReplicaTuning } from './config.ts'
import { aReplica, decided, type Replica } from './replica.fixture.ts'

export type Command = { readonly key: string; readonly value?: unknown }

/** Puts and deletes keys. Keys `t/…` have a table. */
export const mapMachine: StateMachine<Command, null, never, never> = {
  name: 'map',
  tables: ['t'],
  diskTables: ['t'],
  apply(store, { key, value }) {
    if (value === undefined) store.delete(key)
    else store.put(key, value === 'no data' ? Symbol('no data') : value)
    return null
  },
}

export function aMap(tuning: Partial<ReplicaTuning>, rows = {}, machine = mapMachine): Replica {
  const config = groupOf(3, { flushSlots: 1, ...tuning })
  return aReplica(machine as StateMachine, rows, { config }) as unknown as Replica
}

/** Applies one slot with these commands. */
export function run(replica: Replica, ...commands: Command[]) {
  return decided(replica, replica.state.host.applied + 1, [batch(...commands)])
}

export function entries(replica: Replica): [string, unknown][] {
  return [...liveEntries(replica.state.host.store)].sort() as [string, unknown][]
}
