/** Tests the store as the handlers of an application see it, on a group in virtual time. */
import { nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { CommandFailed, ReplicaClient } from './replica-client.ts'
import { replicated } from './replicated.ts'

class Money {
  readonly cents = 5
}

const shelf = replicated(
  {
    commands: {
      put(store, { key, value }: { key: string; value: unknown }) {
        store.put(key, value)
        return value
      },
      odd(store, { what }: { what: 'map' | 'money' | 'promise' | 'undefined' | 'long' | 'hidden' }) {
        const values = {
          map: new Map(),
          money: [new Money()],
          promise: Promise.resolve(1),
          undefined,
          hidden: 1,
        }
        const long = () => Array(17).fill('x'.repeat(2 ** 20))
        store.put(what === 'hidden' ? '\u0000once/a' : 'odd', what === 'long' ? long() : values[what])
      },
      inPlace(store) {
        ;(store.get('list') as number[]).push(4)
      },
      answersMap: () => ({ seats: new Map() }),
      table: store => store.table('a').size,
    },
    queries: {
      all: store => [...store.scan()],
      some: (store, { from, to }: { from: string; to: string }) =>
        [...store.scan(from, to)].map(([key]) => key),
      size: store => store.size,
      inPlace(store) {
        ;(store.get('list') as number[]).push(4)
      },
    },
  },
  { name: 'shelf', replicas: [nodeId('n1')] },
)

type Client = ReplicaClient<(typeof shelf)['definition']>

async function play(program: (client: Client) => Promise<void>): Promise<void> {
  const sim = new Simulation({ seed: 1, nodes: ['n1'] })
  for (const actor of shelf.actors) sim.place('n1', actor)
  await sim.play(app => program(new ReplicaClient(shelf, app.through('n1'))))
}

test('[RM14] handlers see their own keys only', () =>
  play(async client => {
    for (const key of ['b', 'a', '\u0000']) await client.command('put', { key, value: 1 })
    expect(await client.query('all')).toEqual([
      ['\u0000', 1],
      ['a', 1],
      ['b', 1],
    ])
    expect(await client.query('size')).toBe(3)
    expect(await client.query('some', { from: '', to: 'b' })).toEqual(['\u0000', 'a'])
    expect(await client.query('some', { from: '\u0000once/', to: 'z' })).toEqual(['a', 'b'])
    expect(await client.query('some', { from: 'a', to: '\u0000zz' })).toEqual([])
  }))

test('[RM14] a value in the store cannot be changed in place, because the change would stay on this replica', () =>
  play(async client => {
    await client.command('put', { key: 'list', value: [1] })
    await expect(client.command('inPlace')).rejects.toThrow(CommandFailed)
    await expect(client.query('inPlace')).rejects.toThrow('not extensible')
    const all = await client.query('all')
    expect(all).toEqual([['list', [1]]])
    // The caller gets a copy, and may change it.
    ;(all as unknown as unknown[][])[0]?.push('more')
  }))

test.each([
  ['map', 'value is a Map: use an object (Object.fromEntries), or a list of pairs (the key is odd)'],
  ['money', 'value[0] is a Money: use plain data with its fields'],
  ['promise', 'value is a promise: await it first'],
  ['undefined', 'the value of odd is undefined: delete the key instead'],
  ['long', 'the value of odd is longer than 16 MiB: use several keys'],
  ['hidden', 'a key of the store must be a string'],
] as const)(
  '[RM14] %s: a value that a restart would change, or that no replica could store, is refused in words',
  (what, why) =>
    play(async client => {
      await expect(client.command('odd', { what })).rejects.toThrow(why)
      expect(await client.query('size')).toBe(0)
    }),
)

test('[RM14] so are arguments, answers, and tables', () =>
  play(async client => {
    const value = { items: [{ when: () => 1 }] }
    await expect(client.command('put', { key: 'a', value })).rejects.toThrow(
      'args of put.value.items[0].when is a fun',
    )
    await expect(client.command('answersMap')).rejects.toThrow('answer of answersMap.seats is a Map')
    await expect(client.command('table')).rejects.toThrow(
      'give the keys of one kind a common prefix, and scan them',
    )
  }))

interface AnyClient {
  command(name: string): Promise<unknown>
}

test('[RM14] a handler that returns a promise does not compile, and is refused', async () => {
  const options = { name: 'later', replicas: [nodeId('n1')] }
  const later = async (): Promise<number> => 1
  // @ts-expect-error A command cannot wait.
  const commands = replicated({ commands: { later }, queries: {} }, options)
  // @ts-expect-error Nor can a query.
  replicated({ commands: {}, queries: { later } }, options)
  const sim = new Simulation({ seed: 1, nodes: ['n1'] })
  for (const actor of commands.actors) sim.place('n1', actor)
  const asked = sim.play(app => {
    const client = new ReplicaClient(commands, app.through('n1')) as unknown as AnyClient
    return client.command('later').catch((error: Error) => error.message)
  })
  expect(await asked).toContain('later is synchronous: it returns its answer, not a promise')
})
