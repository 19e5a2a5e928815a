/** A replica during an upgrade, and what an earlier release would read from its rows. */
import { decode } from '@synod/runtime/protocol'
import { TestRows } from '@synod/runtime/testing'
import { at, batch, groupOf } from '../../replicated/group.fixture.ts'
import type { StateMachine } from '../../replicated/state-machine.ts'
import type { ReplicaTuning } from '../config.ts'
import { type Command, mapMachine } from '../map-machine.fixture.ts'
import { aReplica, type Replica } from '../replica.fixture.ts'
import type { StateRow } from './segments.ts'

export const machine = { ...mapMachine, diskTables: ['t'] } as StateMachine

export function upgrading(tuning: Partial<ReplicaTuning> = {}, rows = new TestRows(), node = 'n1'): Replica {
  const options = { config: groupOf(3, { flushSlots: 1, ...tuning }), self: at(node, 'learner') }
  const replica = aReplica(machine, rows, options) as unknown as Replica
  setLevel(replica, 2)
  return replica
}

export function setLevel(replica: Replica, level: number): void {
  Object.assign(replica.out, { level })
}

/** Applies one slot, and leaves its checkpoint unfinished. */
export function apply(replica: Replica, ...commands: Command[]): void {
  const from = replica.state.host.applied + 1
  const message = { type: 'log.decided', from, values: [batch(...commands)], more: false, chosen: from }
  replica.message(at(replica.node, 'acceptor'), message as never)
}

/** Runs one turn of background work, except on the timer `skipped`. False if there is none. */
export function step(replica: Replica, skipped?: string): boolean {
  const [name] = [...replica.out.armed].find(([name, delayMs]) => delayMs === 0 && name !== skipped) ?? []
  if (name !== undefined) replica.timer(name)
  return name !== undefined
}

export function finish(replica: Replica, skipped?: string): void {
  while (step(replica, skipped));
}

export function commit(replica: Replica, ...commands: Command[]): void {
  apply(replica, ...commands)
  finish(replica)
}

export function segmentKeys(rows: TestRows): string[] {
  return rows.keys({ from: 'seg', to: 'seh' })
}

/** The rows that earlier releases know. */
export function releasedRows(rows: TestRows): Record<string, unknown> {
  return Object.fromEntries(['state', ...segmentKeys(rows)].map(key => [key, rows.get(key)]))
}

/** Deliberately shares no code with the importer. */
export function loadAsRelease(rows: TestRows): { applied: number; entries: [string, unknown][] } {
  const { applied = 0, generation = 0, segments = 0 } = (rows.get('state') ?? {}) as Partial<StateRow>
  const from = `seg${generation}/`
  const state = new Map<string, unknown>()
  for (const [, bytes] of rows.entries({ from, to: from + String(segments).padStart(12, '0') })) {
    for (const [prefix, puts, deleted] of decode(bytes as Uint8Array) as [string, unknown[], string[]][]) {
      for (let index = 0; index < puts.length; index += 2) state.set(prefix + puts[index], puts[index + 1])
      for (const name of deleted) state.delete(prefix + name)
    }
  }
  return { applied, entries: [...state].sort() }
}

export function puts(count: number, value: unknown): Command[] {
  return Array.from({ length: count }, (_, index) => ({ key: `t/${index}`, value }))
}
