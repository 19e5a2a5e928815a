/** Runs commands exactly once on a single store, and checks which data is kept for that. */
import { decode, encode } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { hashEntries } from '../../replicated/digest.ts'
import { applyBatch, currentRules, type Host, newHost } from '../../replicated/machine-host.ts'
import type { ApplyContext } from '../../replicated/state-machine.ts'
import { storeData } from '../../replicated/store/data.ts'
import { liveEntries, StoreWriter } from '../../replicated/store/store.ts'
import { applyOnce, type Invoke } from './once.ts'
import { onceTable } from './once-rows.ts'
import { machineOf } from './replicated.ts'

const hourMs = 3_600_000

/** Applies commands to one store. `runs` counts those that really ran. */
function once() {
  const data = storeData([], [onceTable])
  const writer = new StoreWriter(data)
  const context = { index: 0, timeMs: 0, wallMs: 0, rules: currentRules }
  let runs = 0
  const invoke = (
    sequence: number,
    firstIncomplete = 1,
    more: Partial<Invoke> & { answer?: unknown } = {},
  ) => {
    const { answer, ...fields } = more
    const command: Invoke = { name: 'add', args: {}, session: 's', sequence, firstIncomplete, ...fields }
    context.index++
    try {
      const result = applyOnce(writer, command, context as ApplyContext, () => {
        if (answer instanceof Error) throw answer
        runs++
        return answer ?? runs
      })
      writer.commit()
      return result
    } catch (error) {
      writer.undo()
      throw error
    }
  }
  return { writer, invoke, context, rows: () => new Map(liveEntries(data)), runs: () => runs }
}

test('[RM7] a repeated command returns its first answer and does not run', () => {
  const { invoke, runs } = once()
  expect([invoke(1), invoke(2), invoke(1), invoke(2)]).toEqual([1, 2, 1, 2])
  expect(runs()).toBe(2)
})

test('[RM7] answers that the session has received are forgotten, and older commands are refused', () => {
  const { invoke, runs, writer } = once()
  for (let sequence = 1; sequence <= 50; sequence++) invoke(sequence, sequence)
  expect(writer.size).toBeLessThanOrEqual(3)
  expect(() => invoke(49)).toThrow('forgotten')
  expect(runs()).toBe(50)
})

test('[RM7] a command that failed has not run', () => {
  const { invoke } = once()
  expect(() => invoke(1, 1, { answer: new Error('no') })).toThrow('no')
  expect(invoke(1)).toBe(1)
})

test('[RM12] a different command under a used number is refused, and does not get the answer of the first', () => {
  const { invoke, runs } = once()
  expect(invoke(1, 1, { print: 5 })).toBe(1)
  expect(invoke(1, 1, { print: 5 })).toBe(1)
  const why = 'number 1 of this session was another command, not this pay: use a new session'
  expect(() => invoke(1, 1, { name: 'pay', print: 6 })).toThrow(why)
  expect(runs()).toBe(1)
})

test('[RM13] the rows of clients that are gone are dropped after an hour', () => {
  const { invoke, context, writer } = once()
  for (let client = 0; client < 20_000; client++) {
    context.timeMs += hourMs / 1_000
    for (const sequence of [1, 2]) invoke(sequence, sequence, { session: `client ${client}` })
  }
  // For each client, the floor and its last answer.
  expect(writer.size).toBeLessThan(4 * 1_000)
  context.timeMs += 2 * hourMs
  for (let sequence = 1; sequence < 2_000; sequence++) invoke(sequence, sequence)
  expect(writer.size).toBeLessThan(10)
})

test('[RM13] the rows of earlier versions are dropped as well', () => {
  const { invoke, context, writer } = once()
  context.rules = 0
  for (let client = 0; client < 500; client++) invoke(1, 1, { session: `client ${client}` })
  expect(writer.size).toBe(1_000)
  context.rules = currentRules
  for (let sequence = 1; sequence < 2_000; sequence++) {
    context.timeMs += hourMs / 500
    invoke(sequence, sequence)
  }
  expect(writer.size).toBeLessThan(10)
})

test('[RM13] if there is no room for an answer, the command changes nothing, and the error says what to do', () => {
  const { invoke, context, writer } = once()
  expect(() => invoke(1, 1, { answer: 'x'.repeat(2 ** 20) })).toThrow(
    'the answer of add is longer than 1 MiB',
  )
  const answer = 'x'.repeat(1_000_000)
  const fill = () => {
    for (let client = 0; client < 100; client++) invoke(1, 1, { session: `client ${client}`, answer })
  }
  expect(fill).toThrow('use one client for many commands')
  const { size } = writer
  expect(() => invoke(1, 1, { answer })).toThrow('kept for an hour')
  expect(writer.size).toBe(size)
  expect(invoke(1)).toBeGreaterThan(0)
  context.timeMs += 2 * hourMs
  for (let sequence = 2; sequence < 50; sequence++) invoke(sequence, sequence)
  expect(invoke(50, 50, { answer })).toBe(answer)
})

const machine = machineOf('shelf', {
  commands: {
    push(store, { key, item }: { key: string; item: number }) {
      const list = (store.get(key) ?? []) as readonly number[]
      if (item === 13) throw new Error('unlucky')
      store.put(key, [...list, item])
      return list.length
    },
  },
  queries: {},
})
const invocation = fc.record({
  session: fc.constantFrom('a', 'b', 'b-1', 'b/1'),
  sequence: fc.integer({ min: 1, max: 6 }),
  firstIncomplete: fc.integer({ min: 1, max: 6 }),
  args: fc.record({ key: fc.constantFrom('x', 'y'), item: fc.integer({ min: 10, max: 13 }) }),
})

test('[RM10] a replica that replays from its own flush reaches the same state as the others, old commands included', () => {
  fc.assert(
    fc.property(fc.array(invocation, { maxLength: 60 }), fc.nat(60), fc.nat(60), (commands, old, flushed) => {
      const values = commands.map((command, at) => {
        const written = { timeMs: at * 600_000, commands: [{ name: 'push', ...command }] }
        return encode(at < old ? written : { ...written, wallMs: 0, rules: currentRules })
      })
      const one = newHost(machine)
      for (const value of values.slice(0, flushed)) applyBatch(one, machine, value)
      const other = loaded(one)
      for (const value of values.slice(flushed))
        for (const host of [one, other]) applyBatch(host, machine, value)
      expect(hashEntries(liveEntries(other.store))).toBe(hashEntries(liveEntries(one.store)))
    }),
  )
})

/** The same host after a restart. */
function loaded(host: Host): Host {
  const rows = decode(encode([...liveEntries(host.store)])) as [string, unknown][]
  return { ...host, store: storeData(rows, machine.tables) }
}

test('[RM10] old commands still write the same rows as in earlier versions', () => {
  const { invoke, context, rows } = once()
  context.rules = 0
  for (const [sequence, firstIncomplete] of [
    [1, 1],
    [2, 1],
    [3, 3],
  ] as const)
    invoke(sequence, firstIncomplete)
  expect(rows()).toEqual(
    new Map<string, unknown>([
      ['\u0000once/s', 3],
      ['\u0000once/s/000000000003', { result: 3 }],
    ]),
  )
})
