/** Subscriptions while the members of a group differ in what they have applied and in what they retain. */
import { nodeId } from '@synod/runtime/protocol'
import { expect, test, vi } from 'vitest'
import { keyIn, next } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { Lot, playLive, sleep } from '../../live/live.fixture.ts'
import { rowKey } from '../model/actors/keys.ts'
import { collect, forgetChanges } from './watch.fixture.ts'

const raise = (app: Application, key = 'a') => app.get(Lot, key).raise('u')
const priced = (price: number) => ({ actors: [{ state: { price } }] })

test('[WS8] an idle subscription reaches the read point of a member that has just restarted', () =>
  playLive({}, async ({ apps }) => {
    const [app, , , client] = apps
    const { remote } = client.wiring
    const round = remote.round.bind(remote)
    remote.round = (group, query, options) => round(group, query, { ...options, prefer: nodeId('n2') })
    await raise(app)
    const { cursor: after } = await next(app.watch(Lot, ''))
    await sleep(300)
    // The last command has changed no actor.
    for (const member of apps.slice(0, 3)) {
      const { changeStream } = member.wiring.groups.all[0]
      const { point } = changeStream
      vi.spyOn(changeStream, 'point', 'get').mockReturnValue(point + 1)
    }
    forgetChanges(apps[1])
    const updates = collect(client.watch(Lot, '', { after }))
    await sleep(10_000)
    expect(updates).toEqual([])
  }))

test('[WS8] a snapshot follows if only a lagging replica retains the position', () =>
  playLive({}, async ({ sim, apps: [app, second, third] }) => {
    await raise(app)
    const updates = collect(third.watch(Lot, 'a'))
    await sleep(500)
    sim.partition(['n3'], ['n1', 'n2'])
    await raise(app)
    await sleep(300)
    for (const member of [app, second]) forgetChanges(member)
    await sleep(20_000)
    expect(updates.at(-1)).toMatchObject({ ...priced(2), isSnapshot: true })
    expect(updates.at(-1)).not.toHaveProperty('isStale')
  }))

test('[WS9] a reader whose backlog was discarded gets a snapshot, and no stale mark', () =>
  playLive({}, async ({ apps: [app] }) => {
    const updates = app.watch(Lot, 'a')
    await next(updates)
    const { changeStream } = app.wiring.groups.all[0]
    // The commit counts as larger than a backlog may be.
    const { changed } = changeStream
    vi.spyOn(changeStream, 'changed').mockImplementationOnce((values, history) =>
      changed.call(
        changeStream,
        values.map(one => ({ ...one, value: 'x'.repeat(33 << 20) })),
        history,
      ),
    )
    for (let count = 0; count < 3; count++) await raise(app).then(() => sleep(3_000))
    const update = await next(updates)
    expect([update.isStale, update]).toMatchObject([undefined, priced(3)])
  }))

test('[WS9] the mark ends after the missed commits, even if the backlog never empties', () =>
  playLive({}, async ({ sim, apps: [app] }) => {
    const updates = app.watch(Lot, 'a')
    await next(updates)
    for (const node of ['n2', 'n3']) sim.crash(node)
    await next(updates, ({ isStale }) => isStale === true)
    sim.heal()
    await sleep(8_000)
    await raise(app)
    const marks = []
    for (let count = 0; count < 4; count++) {
      await raise(app).then(() => sleep(300))
      marks.push((await next(updates)).isStale)
    }
    expect(marks).toEqual([true, undefined, undefined, undefined])
  }))

test.each([false, true])(
  '[WS2] a subscription continues when its replica moves away (internal: %s)',
  isInternal =>
    playLive(
      {},
      async ({ apps: [app, , third] }) => {
        const key = keyIn(0)
        await raise(app, key).then(() => sleep(500))
        const updates = collect(third.wiring.subscriptions.watch(Lot, key, {}, isInternal))
        await sleep(500)
        const [group] = third.wiring.groups.all
        vi.spyOn(group, 'isHere', 'get').mockReturnValue(false)
        vi.spyOn(group.changeStream, 'changed').mockReturnValue()
        await raise(app, key).then(() => sleep(3_000))
        expect(updates).toMatchObject([priced(1), priced(2)])
      },
      { replicas: 3 },
    ),
)

test('[WS10] a cursor from a newer replica yields no older state on a lagging one', () =>
  playLive({}, async ({ sim, apps: [app, , third] }) => {
    await raise(app).then(() => sleep(500))
    sim.partition(['n3'], ['n1', 'n2'])
    await raise(app).then(() => raise(app))
    const { cursor: after } = await next(app.watch(Lot, 'a'))
    const updates = collect(third.watch(Lot, 'a', { after }))
    await sleep(1_000)
    sim.heal()
    await raise(app).then(() => sleep(8_000))
    expect(updates.filter(({ isSnapshot }) => !isSnapshot)).toMatchObject([priced(4)])
    for (const { actors } of updates) expect(actors[0]?.state.price).toBeGreaterThanOrEqual(3)
  }))

test('[WS10] the snapshot for an expired cursor is not older than the cursor', () =>
  playLive({}, async ({ apps: [app, second, third] }) => {
    await raise(app)
    collect(third.watch(Lot, 'other'))
    await sleep(500)
    // The replica stalls, while its process still reaches the other members.
    const { changeStream } = third.wiring.groups.all[0]
    const { point } = changeStream
    const row = changeStream.read(rowKey(Lot.type, 'a'))
    vi.spyOn(changeStream, 'point', 'get').mockReturnValue(point)
    vi.spyOn(changeStream, 'read').mockReturnValue(row)
    await raise(app)
    const { cursor: after } = await next(app.watch(Lot, 'a'))
    await raise(app).then(() => sleep(200))
    for (const member of [app, second]) forgetChanges(member)
    expect(await next(third.watch(Lot, 'a', { after }))).toMatchObject(priced(3))
  }))

test('[WS6] a deletion is not lost if it is the last change that the members discard', () =>
  playLive({}, async ({ apps }) => {
    const [app] = apps
    await raise(app)
    const { cursor: after } = await next(app.watch(Lot, 'a'))
    await app.get(Lot, 'a').remove()
    await sleep(500)
    for (const member of apps.slice(0, 3)) forgetChanges(member)
    for (const one of apps)
      expect(await next(one.watch(Lot, 'a', { after }))).toMatchObject({ deleted: ['a'] })
  }))
