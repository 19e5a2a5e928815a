/** Timers by the simulator's clock, which shows when they really fire. */
import { describe, expect, test } from 'vitest'
import { type Cluster, play } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'

/** Key → when its timer was armed or fired. A method may run several times: the last one counts, and the first fire. */
const armed = new Map<string, number>()
const fired = new Map<string, number>()
let nowMs = () => 0

const Bell = actor({
  type: 'bells',
  state: () => ({ rung: 0 }),
  timers: {
    ring(bell, { key }) {
      fired.set(key, Math.min(fired.get(key) ?? Number.POSITIVE_INFINITY, nowMs()))
      bell.rung += 1
    },
  },
  on: {
    ringIn(_bell, { ms }: { ms: number }, { key, timer }) {
      armed.set(key, nowMs())
      fired.delete(key)
      timer('ring', ms)
    },
    look: bell => bell,
  },
})

function ring(program: (cluster: Cluster) => Promise<unknown>) {
  return play([Bell], async cluster => {
    armed.clear()
    fired.clear()
    nowMs = () => cluster.environment.nowMs()
    await program(cluster)
  })
}

/** How late each timer was, after its delay. */
async function lateness({ environment }: Cluster, delayMs: number): Promise<readonly number[]> {
  while (fired.size < armed.size) await environment.sleep(10)
  return Array.from(armed, ([key, atMs]) => (fired.get(key) ?? 0) - atMs - delayMs)
}

/** Each process arms some timers, and they fire wherever the lead is by then. */
async function expectRight(cluster: Cluster, delayMs: number, between: () => Promise<unknown>) {
  const { apps } = cluster
  await Promise.all(
    apps.flatMap((app, at) =>
      Array.from({ length: 5 }, (_, count) => app.get(Bell, `${at}/${count}`).ringIn({ ms: delayMs })),
    ),
  )
  await between()
  const late = await lateness(cluster, delayMs)
  expect(Math.min(...late)).toBeGreaterThanOrEqual(0)
  return Math.max(...late)
}

describe('a timer never fires early', () => {
  test('[AP20] and within milliseconds of its moment, also without a delay', () =>
    ring(async cluster => {
      const idle = async () => {}
      await cluster.apps[0].get(Bell, 'a').look()
      for (const delayMs of [0, 1, 30, 1_500]) {
        expect(await expectRight(cluster, delayMs, idle)).toBeLessThan(50)
        await cluster.environment.sleep(1_700)
      }
    }))

  test('[AP20] whichever process has just started and was busy when the others told the time', () =>
    ring(async cluster => {
      const { sim, environment, apps } = cluster
      await apps[0].get(Bell, 'a').ringIn({ ms: 1_000_000 })
      for (const node of ['n1', 'n2', 'n3']) {
        sim.crash(node)
        await environment.sleep(3_000)
        sim.restart(node)
        await environment.sleep(12)
        sim.pause(node, 2_500)
        armed.clear()
        await expectRight(cluster, 20_000, async () => {})
      }
    }))

  test('[AP20] when all processes were stopped, before they know the log again', () =>
    ring(async cluster => {
      const { sim, environment, apps } = cluster
      await apps[0].get(Bell, 'a').ringIn({ ms: 1_000_000 })
      await environment.sleep(9_500)
      for (const node of sim.nodes) sim.crash(node)
      await environment.sleep(500)
      for (const node of sim.nodes) sim.restart(node)
      armed.clear()
      await expectRight(cluster, 10_000, async () => {})
    }))

  test('[AP20] when another process leads, or one was asleep', () =>
    ring(async cluster => {
      const { sim, environment } = cluster
      for (const node of ['n1', 'n2', 'n3', 'n1']) {
        armed.clear()
        await expectRight(cluster, 6_000, async () => {
          sim.pause(node, 3_000)
          await environment.sleep(4_000)
        })
      }
    }))

  test('[AP20] in a transaction that takes long', () =>
    ring(async cluster => {
      await cluster.apps[0].transaction(async tx => {
        await tx.get(Bell, 'a').look()
        await cluster.environment.sleep(2_000)
        await tx.get(Bell, 'a').ringIn({ ms: 1_000 })
      })
      expect((await lateness(cluster, 1_000))[0]).toBeGreaterThanOrEqual(0)
    }))
})
