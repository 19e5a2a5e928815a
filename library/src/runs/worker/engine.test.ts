import { describe, expect, test } from 'vitest'
import { type Cluster, play, Shelf } from '../../app.fixture.ts'
import type { App } from '../../application/application.ts'
import { type Saga, saga } from '../journal/definition.ts'
import { Impossible } from '../journal/errors.ts'

const minuteMs = 60_000

/** Takes a book, and sends it with a service outside. */
function sendingBy(send: (by: string, key: string) => Promise<string>) {
  return saga({
    type: 'sendings',
    steps: {
      take: {
        change: async (tx, { by }: { by: string }) => (await tx.get(Shelf, 'books').take({ by })).left,
        undo: { change: tx => tx.get(Shelf, 'books').putBack() },
      },
      send: { call: ({ by, take }: { by: string; take: number }, key) => send(`${by} ${take}`, key) },
    },
  })
}

// biome-ignore lint/suspicious/noExplicitAny: the steps are private to each type.
function playing<T>(sagas: readonly Saga<any>[], program: (cluster: Cluster) => Promise<T>): Promise<T> {
  return play([Shelf], program, [Shelf], process => [sagas[process] ?? sagas[0] ?? expect.fail()])
}

const look = ({ apps }: Cluster) => apps[0].get(Shelf, 'books').look()

describe('a saga', () => {
  test('[SG3] gives each step the results of those before, and the same end to all processes', async () => {
    const keys: string[] = []
    const Sending = sendingBy(async (text, key) => {
      keys.push(key)
      return text
    })
    await playing([Sending], async cluster => {
      const { apps } = cluster
      const ends = await Promise.all(apps.map(app => app.run(Sending, 'a', { by: 'ann' })))
      expect(ends).toEqual(Array(3).fill({ take: 2, send: 'ann 2' }))
      expect(await apps[2].run(Sending, 'a', { by: 'ann' })).toEqual(ends[0])
      expect([keys, (await look(cluster)).sold]).toEqual([['sendings/a/send'], ['ann']])
      await expect(apps[1].run(Sending, 'a', { by: 'bob' })).rejects.toThrow(
        'sendings a was already started with other arguments: use another key',
      )
    })
  })

  test('[SG11] is undone if a change throws, or if a call is impossible', async () => {
    const Sending = sendingBy(() => Promise.reject(new Impossible('no such address')))
    await playing([Sending], async cluster => {
      const [app] = cluster.apps
      const undone = { name: 'Undone', step: 'send', message: 'no such address' }
      await expect(app.run(Sending, 'a', { by: 'ann' })).rejects.toMatchObject(undone)
      await expect(cluster.apps[1].run(Sending, 'a', { by: 'ann' })).rejects.toMatchObject(undone)
      expect((await look(cluster)).sold).toEqual([])
      await app.get(Shelf, 'books').closeIn({ ms: 0 })
      await expect(app.run(Sending, 'b', { by: 'bob' })).rejects.toMatchObject({
        step: 'take',
        message: 'bob',
      })
      const unknown = { ...sendingBy(async () => ''), type: 'unknown' }
      await expect(app.run(unknown, 'c', { by: 'cem' })).rejects.toThrow('add it to `runs` of `join`')
    })
  })

  test('[SG4] tries a call again that fails, always with the same key', async () => {
    const keys: string[] = []
    const Sending = sendingBy(async (text, key) => {
      if (keys.push(key) < 8) throw new Error('no connection')
      return text
    })
    await playing([Sending], async ({ apps, environment }) => {
      const end = apps[1].run(Sending, 'a', { by: 'ann' })
      await environment.sleep(1.5 * minuteMs)
      const [stuck] = apps[2].wiring.openRuns().filter(one => one.isStuck)
      expect(stuck).toMatchObject({ type: 'sendings', key: 'a', waitingFor: 'send: no connection' })
      expect(stuck?.stalledMs).toBeGreaterThan(minuteMs)
      expect((await end).send).toBe('ann 2')
      expect(new Set(keys).size).toBe(1)
      expect(apps[1].wiring.openRuns().filter(one => one.isStuck)).toEqual([])
    })
  })

  test('[SG2] may begin later, and once', async () => {
    const sentAt: number[] = []
    let nowMs = () => 0
    const Sending = sendingBy(async () => `${sentAt.push(nowMs())}`)
    await playing([Sending], async ({ apps, environment }) => {
      nowMs = () => environment.nowMs()
      const began = nowMs()
      const ends = apps.map(app => app.run(Sending, 'a', { by: 'ann' }, { delayMs: 2 * minuteMs }))
      await environment.sleep(1.9 * minuteMs)
      expect(apps[0].wiring.openRuns().filter(one => one.isStuck)).toEqual([])
      expect(await Promise.all(ends)).toEqual(Array(3).fill({ take: 2, send: '1' }))
      expect(Math.round(((sentAt[0] ?? 0) - began) / 1_000)).toBe(120)
    })
  })

  test('[SG2] begins only if the transaction that decides on it commits', async () => {
    const sent: string[] = []
    const Sending = sendingBy(async text => `${sent.push(text)}`)
    await playing([Sending], async ({ apps, environment }) => {
      const decide = (key: string, isSure: boolean) =>
        apps[0].transaction(async tx => {
          await tx.run(Sending, key, { by: key })
          if (!isSure) throw new Error('no')
        })
      await expect(decide('ann', false)).rejects.toThrow('no')
      await decide('bob', true)
      await decide('bob', true)
      await environment.sleep(2 * minuteMs)
      expect(sent).toEqual(['bob 2'])
    })
  })

  test('[SG11] that does not end in time is undone, and a later end of its call changes nothing', async () => {
    const Sending = sendingBy(() => new Promise(() => {}))
    await playing([Sending], async cluster => {
      const { apps, environment } = cluster
      const began = environment.nowMs()
      const end = apps[1].run(Sending, 'a', { by: 'ann' }, { withinMs: 5_000 })
      await expect(end).rejects.toMatchObject({
        name: 'Undone',
        step: 'send',
        message: 'it did not end in time',
      })
      expect(environment.nowMs() - began).toBeLessThan(5_500)
      expect((await look(cluster)).sold).toEqual([])
    })
  })

  test('[SG11] that times out while it retries a step reports the last error', async () => {
    const Sending = sendingBy(() => Promise.reject(new Error('no paper')))
    await playing([Sending], async ({ apps }) => {
      const end = apps[1].run(Sending, 'a', { by: 'ann' }, { withinMs: 3_000 })
      await expect(end).rejects.toThrow('it did not end in time: no paper')
    })
  })

  test('[SG5] is left to others by a process that does not know the step, also if that one leads', async () => {
    const change = () => 1
    const old = saga({ type: 'sendings', steps: { take: { change } } })
    for (const at of [0, 1, 2]) {
      let tries = 0
      const wrap = {
        async call() {
          if (++tries === 1) throw new Error('no paper')
          return at
        },
      }
      const newer = saga({ type: 'sendings', steps: { wrap, take: { change } } })
      const sagas = [0, 1, 2].map(process => (process === at ? old : newer))
      await playing(sagas, async ({ apps }) => {
        expect(await apps[at === 0 ? 1 : 0].run(newer, 'a')).toEqual({ wrap: at, take: 1 })
      })
    }
  })

  test('[SG16] whose definition cannot work is refused with the name of the step', () => {
    const bad = (steps: unknown) => () => saga({ type: 'bad', steps: steps as Record<string, never> })
    const change = () => 1
    expect(bad({})).toThrow(new TypeError('saga bad: it has no steps'))
    expect(bad({ a: { change, call: change } })).toThrow('saga bad, step a: it needs a function, either')
    expect(bad({ a: {} })).toThrow(TypeError)
    expect(bad({ a: change })).toThrow('saga bad, step a: it needs a function, either')
    expect(bad({ a: { change, undo: {} } })).toThrow('saga bad, step a, undo:')
    expect(bad({ a: { call: change, timeoutMs: '5s' } })).toThrow(
      "step a: timeoutMs is '5s' (a string): use a number",
    )
    expect(bad({ a: { call: change, concurrency: 0 } })).toThrow('step a: concurrency is 0')
    expect(bad({ a: { call: change, backoff: 100 } })).toThrow('use { initialMs, factor, maxMs }')
    expect(bad({ a: { change, maxAttempts: 3 } })).toThrow('maxAttempts applies to a `call`')
    expect(bad({ 1: { change } })).toThrow('saga bad, step 1: the name must start with a letter')
  })

  test('[SG16] has arguments and results that the compiler knows', () => {
    const Sending = sendingBy(async () => '')
    const calls = async (app: App) => {
      const { take, send } = await app.run(Sending, 'a', { by: 'ann' })
      // @ts-expect-error: `by` is a text.
      await app.run(Sending, 'a', { by: 1 })
      // @ts-expect-error: `by` is missing.
      await app.run(Sending, 'a')
      // @ts-expect-error: the name of a step.
      await app.run(Sending, 'a', { by: 'ann', take: 3 })
      const told: [number, string] = [take, send]
      // @ts-expect-error: a number is no text.
      const wrong: string = take
      return [told, wrong]
    }
    expect(calls).toBeTypeOf('function')
    // @ts-expect-error: either one.
    expect(() => saga({ type: 'x', steps: { a: { change: () => 1, call: () => 1 } } })).toThrow(TypeError)
    // @ts-expect-error: the first step returns a number.
    saga({ type: 'x', steps: { a: { call: () => 1 }, b: { call: ({ a }: { a: string }) => a } } })
  })
})

test('[IK1] a transaction with a key happens once, and brings its first answer on any process', () =>
  play([Shelf], async cluster => {
    const { apps } = cluster
    const take = (app: App, by: string, key: string) =>
      app.once(key, async tx => ({ left: (await tx.get(Shelf, 'books').take({ by })).left }))
    const first = await Promise.all(apps.map(app => take(app, 'ann', 'request-1')))
    expect(first).toEqual(Array(3).fill({ left: 2 }))
    await take(apps[0], 'bob', 'request-2')
    await take(apps[0], 'cem', 'request-3')
    // Nothing has happened, so it may be tried again.
    await expect(take(apps[1], 'dan', 'request-4')).rejects.toThrow('dan')
    await apps[0].get(Shelf, 'books').putBack()
    expect(await take(apps[2], 'dan', 'request-4')).toEqual({ left: 2 })
    expect(await take(apps[2], 'ann', 'request-1')).toEqual({ left: 2 })
    expect((await look(cluster)).sold).toEqual(['dan'])
  }))
