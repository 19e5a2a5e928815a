import { expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'

const Room = actor({
  type: 'rooms',
  state: () => ({ texts: [] as string[] }),
  on: {
    say(room, { text }: { text: string }) {
      room.texts.push(text)
      return room.texts.length
    },
  },
})

test('[AP2] a change that is too large fails only its own call, whoever shares the commit', () =>
  play([Room], async ({ apps: [app] }) => {
    const room = app.get(Room, 'a')
    const texts = ['a', 'b', 'x'.repeat(2 << 20), 'c', 'd']
    const ends = await Promise.allSettled(texts.map(text => room.say({ text })))
    const counts = ends.map(end => (end.status === 'fulfilled' ? end.value : end.reason.reason))
    expect(counts).toEqual([1, 2, 'tooLarge', 3, 4])
  }))

test('[AP12] a call ends at its own deadline, whoever waits with it', () =>
  play([Room], async ({ sim, apps: [app], environment }) => {
    await app.get(Room, 'a').say({ text: 'a' })
    for (const node of ['n2', 'n3']) sim.crash(node)
    const call = async () => {
      const beganAt = environment.nowMs()
      await expect(app.get(Room, 'a').say({ text: 'b' })).rejects.toThrow()
      return environment.nowMs() - beganAt
    }
    const calls: Promise<number>[] = []
    for (let second = 0; second < 9; second++) {
      calls.push(call())
      await environment.sleep(1_000)
    }
    expect(Math.max(...(await Promise.all(calls)))).toBeLessThan(11_500)
  }))

test('[AP5] an actor goes to its first state and back without a conflict with itself', async () => {
  let runs = 0
  const Lock = actor({
    type: 'locks',
    state: () => ({ by: '' }),
    on: {
      set(lock, { by }: { by: string }) {
        runs += 1
        lock.by = by
      },
    },
  })
  await play([Lock], async ({ apps }) => {
    for (const [at, app] of apps.entries()) {
      for (let round = 0; round < 5; round++) {
        const key = `${at}/${round}`
        for (const by of ['ann', '']) {
          await app.get(Lock, key).set({ by })
          await app.transaction(tx => tx.get(Lock, key).set({ by: `${by}!` }))
          await app.get(Lock, key).set({ by })
        }
      }
    }
  })
  expect(runs).toBe(90)
})
