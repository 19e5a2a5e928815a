import fc from 'fast-check'
import { expect, test } from 'vitest'
import { at, sent } from '../../replicated/group.fixture.ts'
import { entries } from '../map-machine.fixture.ts'
import type { Replica } from '../replica.fixture.ts'
import { rowHeapBytes } from './heap-estimate.ts'
import {
  apply,
  commit,
  finish,
  loadAsRelease,
  puts,
  segmentKeys,
  setLevel,
  step,
  upgrading,
} from './mirror.fixture.ts'
import { mirrorFigures } from './mirror.ts'

const key = fc.constantFrom('a', 'b', 't/a', 't/b', 't/c', 'u/a')
const action = fc.oneof(
  { weight: 16, arbitrary: fc.record({ key, value: fc.option(fc.string(), { nil: undefined }) }) },
  // This value fits into no row.
  { weight: 1, arbitrary: fc.record({ key, value: fc.constant('x'.repeat(100)) }) },
  { weight: 30, arbitrary: fc.constant('step' as const) },
  { weight: 3, arbitrary: fc.constantFrom('crash' as const, 'commit file' as const, 'tick' as const) },
)
const limits = fc.record({
  flushKeys: fc.integer({ min: 1, max: 3 }),
  flushSlice: fc.integer({ min: 1, max: 4 }),
})

test('[LG1, LG5, RP4] after every turn, an earlier release would load the state of the last checkpoint', () => {
  const seen = { sweeps: 0, interrupted: 0, postponed: 0, imports: 0 }
  function perform(
    replica: Replica,
    next: typeof action extends fc.Arbitrary<infer Action> ? Action : never,
  ): void {
    if (next === 'step') step(replica)
    else if (next === 'tick') replica.timer('tick')
    else if (next === 'commit file') replica.out.flushState()
    else if (next !== 'crash') apply(replica, next.value === undefined ? { key: next.key } : next)
    else {
      seen.interrupted += Number(replica.state.checkpoint !== undefined)
      seen.imports += replica.restart().notes.filter(({ name }) => name === 'imported segments').length
      expect({ applied: replica.state.host.applied, entries: entries(replica) }).toEqual(
        loadAsRelease(replica.rows),
      )
    }
  }
  fc.assert(
    fc.property(fc.array(action, { minLength: 120, maxLength: 200 }), limits, (actions, tuning) => {
      const replica = upgrading({ ...tuning, flushSlots: 100, chunkBytes: 40, rowBytes: 80 })
      const states = new Map<number, [string, unknown][]>([[0, []]])
      for (const next of [...actions, 'commit file', 'crash'] as const) {
        perform(replica, next)
        const { host, flushed, mirror, unwritable } = replica.state
        states.set(host.applied, entries(replica))
        const loaded = loadAsRelease(replica.rows)
        expect(loaded).toEqual({ applied: flushed, entries: states.get(flushed) })
        const heapBytes = loaded.entries.reduce((sum, entry) => sum + rowHeapBytes(...entry), 0)
        expect(mirrorFigures(mirror).rollbackHeapBytes).toBe(heapBytes)
        seen.sweeps += mirror.stale.length
        seen.postponed += Number(unwritable !== undefined)
      }
    }),
    { numRuns: 60 },
  )
  expect(Object.entries(seen).filter(([, count]) => count === 0)).toEqual([])
})

/** Runs the scenario once for each of its turns, and interrupts it after that turn. */
function atEveryTurn(scenario: () => Iterable<Replica>, interrupt: (replica: Replica) => void): number {
  const turns = [...scenario()].length
  for (let turn = 0; turn < turns; turn++) {
    const run = scenario()[Symbol.iterator]()
    for (let skipped = 0; skipped < turn; skipped++) run.next()
    interrupt(run.next().value)
  }
  return turns
}

test.each([0, 1, 3, 5])(
  '[LG4] a crash at any turn of a finalization loses nothing (%i turns into a checkpoint)',
  turns => {
    function* finalization(): Iterable<Replica> {
      const replica = upgrading({ chunkBytes: 1, flushSlice: 20 })
      commit(replica, ...puts(70, 1))
      apply(replica, ...puts(70, 2))
      for (let turn = 0; turn < turns; turn++) step(replica)
      setLevel(replica, 3)
      yield replica
      replica.timer('tick')
      do yield replica
      while (step(replica))
      expect(replica.rows.keys()).toEqual(['file'])
    }
    const points = atEveryTurn(finalization, replica => {
      const { flushed } = replica.state
      replica.out.flushState()
      replica.restart()
      replica.timer('tick')
      finish(replica)
      const { applied } = replica.state.host
      expect(applied).toBeGreaterThanOrEqual(flushed)
      expect(entries(replica).map(([, value]) => value)).toEqual(Array(70).fill(applied))
      expect(replica.rows.keys()).toEqual(['file'])
    })
    expect(points).toBeGreaterThan(4)
  },
)

test('[LG4] a finalized replica writes no segments, even if its node reports level 1 after a start', () => {
  const replica = upgrading()
  setLevel(replica, 3)
  commit(replica, ...puts(3, 1))
  setLevel(replica, 1)
  replica.restart()
  commit(replica, ...puts(1, 2))
  replica.restart()
  expect([replica.rows.keys(), entries(replica).length]).toEqual([['file'], 3])
})

/** A replica at slot 1 pulls a snapshot of slot 2. Yields after each of its turns. */
function* transfer(): Iterable<Replica> {
  const sender = upgrading({ chunkBytes: 30 }, undefined, 'n2')
  const replica = upgrading()
  for (const member of [sender, replica]) commit(member, { key: 'old', value: 1 })
  commit(sender, { key: 'old' }, ...puts(12, 2))
  const requests: unknown[] = []
  let effects = replica.message(at('n1', 'acceptor'), {
    type: 'log.needSnapshot',
    node: 'n2',
    slot: 2,
  } as never)
  for (;;) {
    yield replica
    requests.push(...sent(effects, 'replica.snapshotAsked').map(({ message }) => message))
    const [timer] = [...replica.out.armed].find(([, delayMs]) => delayMs === 0) ?? []
    if (timer !== undefined) effects = replica.timer(timer)
    else if (requests.length === 0) return
    else {
      const [chunk] = sent(sender.message(replica.self, requests.shift() as never), 'replica.snapshotChunk')
      if (chunk === undefined) return
      effects = replica.message(sender.self, chunk.message as never)
    }
  }
}

test('[LG1] a crash at any turn of a state transfer leaves the old or the new state in the segments', () => {
  const slots = new Set<number>()
  atEveryTurn(transfer, replica => {
    const loaded = loadAsRelease(replica.rows)
    expect(loaded).toEqual({ applied: replica.state.flushed, entries: entries(replica) })
    replica.out.flushState()
    replica.restart()
    expect(entries(replica)).toEqual(loaded.entries)
    expect(new Set(segmentKeys(replica.rows).map(name => name.split('/')[0])).size).toBe(1)
    slots.add(loaded.applied)
  })
  expect([...slots]).toEqual([1, 2])
})

test('[LG4] the level can rise at any turn of a state transfer', () => {
  for (const risesAt of [...transfer()].keys()) {
    const turns = Array.from(transfer(), (replica, turn) => {
      setLevel(replica, turn < risesAt ? 1 : 3)
      return replica
    })
    const replica = turns[0] as Replica
    replica.timer('tick')
    finish(replica)
    expect(replica.rows.keys()).toEqual(['file'])
    replica.restart()
    expect(entries(replica)).toHaveLength(12)
  }
})
