/** Calls that arrive while their actor's batch waits for its claim. */

import { IndefiniteError } from '@synod/cluster/client/errors.ts'
import { afterEach, expect, test, vi } from 'vitest'
import { type Five, keyIn, playGroups } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'
import { Store } from '../store/store.ts'

const Tally = actor({
  type: 'tallies',
  state: () => ({ count: 0, text: '' }),
  on: {
    add: tally => ++tally.count,
    addIfZero: tally => (tally.count === 0 ? ++tally.count : tally.count),
    count: tally => tally.count,
    overflow(tally) {
      tally.text = 'x'.repeat(2 << 20)
    },
  },
})

afterEach(() => void vi.restoreAllMocks())

/** The next write of `own` has a conflict. `duringClaim` delays the response to the claim that follows it. */
async function contended({ apps: [app, peer], environment }: Five) {
  const [own, other] = [app.get(Tally, keyIn(0)), peer.get(Tally, keyIn(0))]
  await Promise.all([own.count(), other.count()])
  // Only calls whose deadlines are in the same second share a commit.
  await environment.sleep(1_010 - (environment.nowMs() % 1_000))
  const { commitAlone, read } = Store.prototype
  const commits = vi.spyOn(Store.prototype, 'commitAlone')
  commits.mockImplementationOnce(async function (this: Store, ...args) {
    await other.add()
    return commitAlone.apply(this, args)
  })
  const duringClaim = (action: () => unknown) => {
    const reads = vi.spyOn(Store.prototype, 'read').mockImplementation(async function (this: Store, ...args) {
      const found = await read.apply(this, args)
      if (args[2]?.().claim === undefined) return found
      reads.mockRestore()
      await action()
      commits.mockClear()
      return found
    })
  }
  return { own, other, commits, duringClaim, environment, late: [] as Promise<unknown>[] }
}

const play = (program: (setup: Awaited<ReturnType<typeof contended>>) => Promise<void>) =>
  playGroups(
    () => [Tally],
    async five => program(await contended(five)),
  )

test('[AP119] late calls share the commit of the claim, in their order and with their deadline', () =>
  play(async ({ own, commits, duringClaim, late, environment }) => {
    let calledMs = 0
    duringClaim(async () => {
      await environment.sleep(200)
      calledMs = environment.nowMs()
      late.push(own.add(), own.count(), own.add())
      await environment.sleep(1)
    })
    expect([await own.add(), ...(await Promise.all(late))]).toEqual([2, 3, 3, 4])
    expect(commits).toHaveBeenCalledTimes(1)
    expect(commits.mock.calls[0]?.[1].dueAt).toBeGreaterThanOrEqual(calledMs + 10_000)
  }))

test('[AP119] a late call sees a write that was acknowledged after the claim had read the row', () =>
  play(async ({ own, other, duringClaim, late, environment }) => {
    duringClaim(async () => {
      await environment.sleep(100)
      expect(await other.add()).toBe(2)
      late.push(own.count())
      await environment.sleep(1)
    })
    await own.addIfZero()
    expect(await Promise.all(late)).toEqual([2])
  }))

test('[AP2, AP119] a late call that makes the state too large fails alone', () =>
  play(async ({ own, duringClaim, late, environment }) => {
    duringClaim(() => {
      late.push(
        own.overflow().catch(({ reason }) => reason),
        own.add(),
      )
      return environment.sleep(1)
    })
    expect([await own.add(), ...(await Promise.all(late))]).toEqual([2, 'tooLarge', 3])
  }))

test('[AP119] an unknown outcome reaches the late calls too', () =>
  play(async ({ own, commits, duringClaim, late, environment }) => {
    duringClaim(() => {
      commits.mockRejectedValueOnce(new IndefiniteError('no response'))
      late.push(own.add().catch(error => error))
      return environment.sleep(1)
    })
    await expect(own.add()).rejects.toThrow(IndefiniteError)
    expect(await late[0]).toBeInstanceOf(IndefiniteError)
  }))
