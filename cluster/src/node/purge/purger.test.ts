import { setImmediate as settled } from 'node:timers/promises'
import { seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { watchArchive } from './archive-watch.ts'
import { type PurgeRequests, Purger } from './purger.ts'

/** A model of a node. `clean` has, for each kind of file, the last erasure that has left it. */
function model() {
  const node = {
    erasures: 0,
    seconds: 0,
    rewrites: 0,
    hasSpace: true,
    isArchived: true,
    saved: {} as PurgeRequests,
  }
  const clean = { log: 0, store: 0, state: 0, recordings: 0 }
  const logs: string[] = []
  let onTick: (() => void) | undefined
  let purger: Purger
  const restart = (): void => {
    onTick = undefined
    purger = new Purger(
      {
        requests: () => (node.erasures === 0 ? {} : { g: node.erasures }),
        appliedSlot: () => node.erasures + 1,
        watchArchive: () => () => node.isArchived,
        async truncateLog(_group, slot) {
          const wasTruncated = clean.log >= slot
          clean.log = slot
          return wasTruncated
        },
        async purgeStore() {
          node.rewrites++
          if (node.hasSpace) clean.store = clean.log
          return node.hasSpace
        },
        purgeState() {
          const [covered, endsAt] = [clean.log, node.seconds + 3]
          return () => {
            if (node.seconds >= endsAt) clean.state = covered
            return node.seconds >= endsAt
          }
        },
        async purgeRecordings() {
          clean.recordings = node.erasures
        },
        save(purged) {
          node.saved = purged
        },
        nowMs: () => node.seconds * 1_000,
        nextTick: () =>
          new Promise(resolve => {
            onTick = resolve
          }),
        log: level => void logs.push(level),
      },
      node.saved,
    )
  }
  const run = async (seconds: number, each?: () => unknown): Promise<void> => {
    for (let count = 0; count < seconds; count++) {
      node.seconds++
      each?.()
      onTick?.()
      void purger.tick()
      await settled()
    }
  }
  restart()
  return { node, clean, logs, restart, run, purged: () => Math.min(...Object.values(clean)) }
}

test('[PG3] erasures share purges, and an idle or restarted node does not repeat one', async () => {
  const { node, run, restart, purged } = model()
  await run(100)
  expect(node.rewrites).toBe(0)
  await run(60, () => node.erasures++)
  await run(60)
  expect([purged(), node.rewrites]).toEqual([60, 3])
  restart()
  await run(100)
  expect(node.rewrites).toBe(3)
})

test.each([1, 2, 3, 4, 5])('[PG3] seed %i: no crash or full disk loses a request', async seed => {
  const random = seededRandom(seed)
  const { node, run, restart, purged } = model()
  await run(400, () => {
    if (random.chance(0.1)) node.erasures++
    if (random.chance(0.04)) restart()
    node.hasSpace = random.chance(0.7)
    expect(node.saved.g ?? 0).toBeLessThanOrEqual(purged())
  })
  node.hasSpace = true
  await run(700)
  expect(purged()).toBe(node.erasures)
})

test('[PG4] the log waits for a restore point, but not for more than ten minutes', async () => {
  const { node, clean, logs, run, purged } = model()
  Object.assign(node, { erasures: 1, isArchived: false })
  await run(600)
  expect([clean.log, logs]).toEqual([0, ['warn']])
  await run(30)
  expect(purged()).toBe(1)
})

test('[PG4] the writer of restore points waits for one that started after the request', () => {
  let atMs = 1
  const isArchived = watchArchive(
    10_000,
    () => true,
    () => ({ atMs }),
  )
  atMs = 2
  expect([isArchived(), isArchived()]).toEqual([false, false])
  atMs = 3
  expect(isArchived()).toBe(true)
})

test('[PG5] while node.db cannot be rewritten, the other files are purged once', async () => {
  const { node, clean, logs, run } = model()
  Object.assign(node, { erasures: 1, hasSpace: false })
  await run(30)
  expect([clean, logs, node.saved]).toEqual([{ log: 1, store: 0, state: 1, recordings: 1 }, ['error'], {}])
  Object.assign(clean, { state: 0, recordings: 0 })
  node.hasSpace = true
  await run(60)
  expect([clean, node.saved]).toEqual([{ log: 1, store: 1, state: 0, recordings: 0 }, { g: 1 }])
})
