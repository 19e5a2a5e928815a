import { constraintId } from '@synod/actors'
import { afterEach, expect, test, vi } from 'vitest'
import { actor, UniqueViolation, unique } from '../../index.ts'
import { encode } from '../model/indexes/encoding.ts'
import { deploy, numbered } from '../queries/deployments.fixture.ts'
import { Store } from '../store/store.ts'
import { RangeReader } from './range-reader.ts'

const User = actor({ type: 'users', state: () => ({ email: '' }), index: { email: unique('email') } })
const Log = actor({
  type: 'logs',
  state: () => ({ entries: [] as string[] }),
  on: { append: (log, entry: string) => log.entries.push(entry) },
})

afterEach(() => void vi.restoreAllMocks())

test.each([undefined, 3])('[UQ17] free values need no query, with replicas: %s', replicas =>
  deploy({ actors: [User], ...(replicas && { replicas }) }, async ({ members: [app], environment }) => {
    await app.get(User, 'first').create({ email: 'first' })
    await environment.sleep(1_000)
    const page = vi.spyOn(RangeReader.prototype, 'page')
    await Promise.all(numbered('a', 5).map(key => app.get(User, key).create({ email: key })))
    await app.transaction(tx =>
      Promise.all(numbered('b', 5).map(key => tx.get(User, key).create({ email: key }))),
    )
    // A member that lacks a group asks the others.
    expect(page.mock.calls.length > 0).toBe(!app.wiring.groups.all.every(({ isHere }) => isHere))
    await expect(app.get(User, 'c').create({ email: 'a1000' })).rejects.toThrow(UniqueViolation)
  }),
)

test('[UQ17, TQ7] a refresh renews a probe only while its value is free', () =>
  deploy({ actors: [User] }, async ({ members: [app], environment }) => {
    await app.get(User, 'first').create({ email: 'first' })
    await environment.sleep(1_000)
    const isRenewedAfter = (email: string, written: string) =>
      app.wiring.calls.unrecorded(async caller => {
        const ranges = new RangeReader({ lists: app.wiring.listPorts, caller, mayBeStale: true })
        const actor = app.wiring.registry.require(User)
        expect(ranges.probe([{ actor, key: 'new', index: 'email', value: encode(email) }])).toBe(true)
        const before = JSON.stringify(ranges.checks)
        await app.get(User, written).create({ email: written })
        await ranges.refresh()
        return JSON.stringify(ranges.checks) !== before
      })
    expect([await isRenewedAfter('a', 'b'), await isRenewedAfter('c', 'c')]).toEqual([true, false])
  }))

test('[UQ17] [TB22] of equal values in one tick, on all members, one is stored, and the other calls succeed', () =>
  deploy({ actors: [User] }, async ({ members }) => {
    for (const [at, app] of members.entries()) await app.get(User, `first${at}`).create({ email: `${at}` })
    const emails = ['a', 'same', 'b', 'same', 'c']
    const outcomes = await Promise.allSettled(
      members.flatMap((app, at) =>
        emails.map((email, n) =>
          app.get(User, `${at}.${n}`).create({ email: email === 'same' ? email : email + at }),
        ),
      ),
    )
    const reasons = outcomes.flatMap(outcome => (outcome.status === 'rejected' ? outcome.reason : []))
    expect(reasons).toEqual(Array.from({ length: 2 * members.length - 1 }, () => expect.any(UniqueViolation)))
    expect(await members[0].count(User, 'email', 'same')).toBe(1)
  }))

test('[UQ17] a transaction cannot add one value twice, or more values than it may make queries', () =>
  deploy({ actors: [User] }, async ({ members: [app] }) => {
    await app.get(User, 'first').create({ email: 'first' })
    const twice = app.transaction(tx =>
      Promise.all(['a', 'b'].map(key => tx.get(User, key).create({ email: 'x' }))),
    )
    await expect(twice).rejects.toThrow(UniqueViolation)
    const many = app.transaction(async tx => {
      for (const email of numbered('q', 999)) await tx.count(User, 'email', email)
      for (const key of ['a', 'b']) await tx.get(User, key).create({ email: key })
    })
    await expect(many).rejects.toThrow('a transaction can make 1000 queries')
  }))

test('[UQ17] a value that only a default gives to a stored actor is taken', () => {
  const Later = actor({
    type: 'users',
    state: () => ({ name: '', email: 'none' }),
    index: { email: unique('email') },
  })
  return deploy({ actors: [Later] }, async ({ members: [app] }) => {
    await app.get(Later, 'new').create({ email: 'new' })
    const value = { state: { name: '' } }
    const put = {
      op: 'put',
      keyspace: 'app',
      key: 'old/users',
      value,
      indexLabels: [constraintId('users', 'email')],
    } as const
    await app.wiring.calls.unrecorded(caller => app.wiring.store.commitAlone([put], caller, false))
    await expect(app.get(Later, 'other').create({ email: 'none' })).rejects.toThrow(UniqueViolation)
  })
})

test('[AP214] a conflict repeats only its own batch, and later calls to that actor stay behind it', () =>
  deploy({ actors: [Log] }, async ({ members: [app, other], environment }) => {
    await Promise.all(['a', 'b', 'c'].map(key => app.get(Log, key).append('first')))
    await environment.sleep(1_000)
    const stale = app.wiring.groups.all[0].changeStream.stored('b/logs')
    await other.get(Log, 'b').append('other')
    const { cache } = app.wiring.actorCalls
    const latest = cache.latest.bind(cache)
    vi.spyOn(cache, 'latest').mockImplementation(entry => (entry.row === 'b/logs' ? stale : latest(entry)))
    const append = vi.spyOn(Log.definition.on, 'append')
    const commits = vi.spyOn(Store.prototype, 'commitAlone')
    const calls = ['a', 'b', 'c', 'b'].map((key, at) => app.get(Log, key).append(`${key}${at}`))
    expect(await Promise.all(calls)).toEqual([2, 3, 2, 4])
    expect(commits.mock.calls[0]?.[0].map(({ key }) => key)).toEqual(['a/logs', 'b/logs', 'c/logs'])
    const runs = Object.groupBy(append.mock.calls, ([, entry]): string => entry)
    expect([runs.a0?.length, runs.b1?.length, runs.c2?.length]).toEqual([1, 2, 1])
  }))

test('[AP19, AP214] a method does not run while its batch waits for a place in the call queue', () =>
  deploy({ actors: [Log] }, async ({ members: [app], environment }) => {
    await app.get(Log, 'a').append('first')
    await environment.sleep(1_000)
    const { callQueue } = app.wiring.listPorts.store
    let held = 0
    while (callQueue.tryAcquire()) held++
    const append = vi.spyOn(Log.definition.on, 'append')
    const call = app.get(Log, 'b').append('late')
    await environment.sleep(100)
    const earlyRuns = append.mock.calls.length
    while (held-- > 0) callQueue.release()
    expect([earlyRuns, await call]).toEqual([0, 1])
  }))
