/** Five processes with five groups in virtual time, where a test chooses what fails. */
import { afterEach, expect, test, vi } from 'vitest'
import { type Five, keyIn, next, playGroups, Shelf } from '../../app.fixture.ts'
import { saga } from '../../runs/journal/definition.ts'
import { ActorCalls } from '../calls/actor-calls.ts'
import { actor } from '../model/actors/definition.ts'
import type { Transaction } from '../model/transaction.ts'
import { Courier } from '../queries/courier.fixture.ts'
import type { ChangeStream } from '../replica/change-stream.ts'
import { Store } from '../store/store.ts'

const Note = actor({
  type: 'notes',
  state: () => ({ count: 0, text: '' }),
  index: { count: note => note.count },
  on: {
    add: note => ++note.count,
    write(note, text: string) {
      note.text = text
    },
  },
})

const groups = [0, 1, 2, 3, 4]
const keysOf = (listed: readonly { key: string }[]) => listed.map(({ key }) => key)
const play = (program: (five: Five) => Promise<unknown>) => playGroups(() => [Note, Shelf, Courier], program)

afterEach(() => {
  vi.restoreAllMocks()
})

test('[AP70] every process calls every actor, and keeps those of three groups', () =>
  play(async ({ apps, processes, environment }) => {
    for (const [at, app] of apps.entries()) {
      for (const group of groups) expect(await app.get(Note, keyIn(group)).add()).toBe(at + 1)
    }
    await environment.sleep(500)
    const rows = processes.map(({ replicas }) =>
      replicas.map(({ changeStream }) => changeStream.size).join(''),
    )
    expect(rows).toEqual(['10011', '11001', '11100', '01110', '00111'])
  }))

test('[AP70] calls share a transaction within a group only', () =>
  play(async ({ apps: [app] }) => {
    const keys = [0, 3].flatMap(group => ['a', 'b'].map(name => keyIn(group, name)))
    await Promise.all(keys.map(key => app.get(Note, key).add()))
    const commits = vi.spyOn(Store.prototype, 'commitAlone')
    await Promise.all(keys.map(key => app.get(Note, key).add()))
    const sent = commits.mock.calls.map(([operations]) => operations.map(one => 'key' in one && one.key))
    expect(sent).toEqual([keys.slice(0, 2), keys.slice(2)].map(own => own.map(key => `${key}/notes`)))
  }))

test('[AP70] calls share a read, unless their actors are too large together', () =>
  play(async ({ apps: [app] }) => {
    const keys = Array.from({ length: 6 }, (_, at) => keyIn(1, `${at}`))
    for (const [at, key] of keys.entries())
      for (let call = 0; call < at; call++) await app.get(Note, key).add()
    const reads = vi.spyOn(Store.prototype, 'read')
    const addAll = () => Promise.all(keys.map(key => app.get(Note, key).add()))
    expect(await addAll()).toEqual([1, 2, 3, 4, 5, 6])
    expect(reads).toHaveBeenCalledTimes(1)
    for (const key of keys) await app.get(Note, key).write(key.padEnd(800_000))
    expect(await addAll()).toEqual([2, 3, 4, 5, 6, 7])
  }))

test('[AP78] a method that changes actors begins with a guess, and an outdated one is never its answer', () =>
  play(async ({ apps: [app] }) => {
    const shelf = app.get(Shelf, keyIn(1))
    const guesses = vi.spyOn(Store.prototype, 'guessActor')
    await shelf.take({ by: 'a' })
    await shelf.look()
    await shelf.look()
    expect(guesses).not.toHaveBeenCalled()
    await shelf.take({ by: 'b' })
    const outdated = (left: number) => ({ row: { state: { left, sold: [] } }, version: 1 })
    guesses.mockResolvedValueOnce(outdated(3)).mockResolvedValueOnce(outdated(0))
    expect(await shelf.take({ by: 'c' })).toEqual({ left: 0, sold: ['a', 'b', 'c'] })
    await shelf.putBack()
    expect(await shelf.take({ by: 'd' })).toEqual({ left: 2, sold: ['d'] })
    expect(guesses).toHaveBeenCalledTimes(3)
  }))

test('[AP70] a call after a transaction over groups of different ages sees what others have done since', () =>
  play(async ({ apps: [app, other], environment }) => {
    const [old, young] = [keyIn(4), keyIn(0)]
    for (let call = 0; call < 20; call++) await app.get(Note, old).add()
    await app.transaction(async tx => [await tx.get(Note, old).add(), await tx.get(Note, young).add()])
    await other.get(Note, young).add()
    await environment.sleep(500)
    const commits = vi.spyOn(Store.prototype, 'commitAlone')
    expect(await app.get(Note, young).add()).toBe(3)
    expect(commits).toHaveBeenCalledTimes(1)
  }))

test('[AP71] lists and indexes have all groups in order, page by page, also while a member is away', () =>
  play(async ({ apps, sim }) => {
    const keys = Array.from({ length: 2_000 }, (_, at) => `k${1_000 + at}`)
    await Promise.all(keys.map(key => apps[1].get(Note, key).add()))
    sim.crash('n3')
    const scans = vi.spyOn(Store.prototype, 'scan')
    expect(keysOf(await apps[0].list(Note, ''))).toEqual(keys)
    expect(keysOf(await apps[0].list(Note, '', { after: 'k1099', limit: 700 }))).toEqual(keys.slice(100, 800))
    await apps[4].get(Note, 'k1500').add()
    expect(keysOf(await apps[0].find(Note, 'count', 2))).toEqual(['k1500'])
    expect(keysOf(await apps[0].find(Note, 'count', 1, { limit: 3 }))).toEqual(keys.slice(0, 3))
    expect(scans).not.toHaveBeenCalled()
  }))

test('[AP71] a list has a confirmed transaction that one of its groups has yet to finish', () =>
  play(async ({ apps, sim }) => {
    const keys = [keyIn(0), keyIn(3)]
    await Promise.all(keys.map(key => apps[0].get(Note, key).add()))
    const late = { action: 'drop', probability: 1, delayMs: 0, jitterMs: 0, seed: 1 } as const
    sim.faults.add({ ...late, id: 'late', messageType: 'finish' })
    sim.after(500, () => sim.heal())
    await apps[0].transaction(async tx => {
      for (const key of keys) await tx.get(Note, key).add()
    })
    expect(keysOf(await apps[3].find(Note, 'count', 2))).toEqual(keys)
  }))

test('[AP71] [AP72] long answers come in portions', () =>
  play(async ({ apps: [app] }) => {
    const keys = Array.from({ length: 9 }, (_, at) => keyIn(1, `${at}`))
    for (const key of keys) await app.get(Note, key).write(key.padEnd(400_000))
    const texts = (listed: readonly { state: { text: string } }[]) =>
      listed.map(({ state }) => state.text.trim())
    expect(texts(await app.find(Note, 'count', 0))).toEqual(keys)
    expect(texts((await next(app.watch(Note, ''))).actors)).toEqual(keys)
  }))

test('[AP72] a subscription goes on when a member dies, and its cursor works in any process', () =>
  play(async ({ apps, sim }) => {
    const keys = groups.map(group => keyIn(group))
    const round = () => Promise.all(keys.map(key => apps[0].get(Note, key).add()))
    const told = async (updates: ReturnType<typeof watch>) => {
      const five = []
      for (const _ of keys) five.push(await next(updates))
      const counts = five.flatMap(({ actors }) => actors.map(({ key, state }) => `${key} ${state.count}`))
      expect(five.some(({ isSnapshot }) => isSnapshot)).toBe(false)
      return { counts: counts.sort(), last: five.at(-1) }
    }
    const watch = (at: 0 | 3, after?: string | number) => apps[at].watch(Note, '', { after })
    const updates = watch(0)
    expect(await next(updates)).toMatchObject({ isSnapshot: true, actors: [] })
    await round()
    const { last } = await told(updates)
    expect(last?.cursor).toMatch(/^(app\.\d:\d+:[0-9a-f]{8},?){5}$/)
    for (const [at, node] of ['n2', 'n3'].entries()) {
      sim.crash(node)
      await round()
      expect((await told(updates)).counts).toEqual(keys.map(key => `${key} ${at + 2}`))
      if (at === 0) expect((await told(watch(3, last?.cursor))).counts).not.toEqual([])
      sim.restart(node)
      await apps[0].find(Note, 'count', 0)
    }
    const foreign = [
      last?.point,
      last?.cursor.replace(/.{8}$/, '00000001'),
      last?.cursor.replace(/:\d+:/, ':99999:'),
    ]
    for (const after of foreign) expect(await next(watch(3, after))).toMatchObject({ isSnapshot: true })
  }))

test('[AP72] a subscription below a slash follows one group, tells a transaction at once, and ends while it waits', () =>
  play(async ({ apps: [app] }) => {
    const prefix = `${keyIn(1)}/`
    const updates = app.watch(Note, prefix)
    await next(updates)
    await app.transaction(async tx => {
      for (const key of [`${prefix}a`, `${prefix}b`, keyIn(2)]) await tx.get(Note, key).add()
    })
    const { actors, cursor } = await next(updates)
    expect(keysOf(actors)).toEqual([`${prefix}a`, `${prefix}b`])
    expect(cursor).toMatch(/^app\.1:\d+:[0-9a-f]{8}$/)
    const waiting = updates.next()
    await updates.return()
    expect(await waiting).toMatchObject({ done: true })
  }))

test('[AP72] [AP31] a subscription whose changes no member remembers gets all states again', () =>
  play(async ({ apps: [app], processes, environment }) => {
    await app.get(Note, keyIn(0)).add()
    await environment.sleep(500)
    const { cursor } = await next(app.watch(Note, ''))
    await app.get(Note, keyIn(1)).add()
    await environment.sleep(500)
    for (const { replicas } of processes)
      replicas[1]?.changeStream.skipped(replicas[1].changeStream.point + 1)
    const { isSnapshot, actors } = await next(app.watch(Note, '', { after: cursor }))
    expect([isSnapshot, keysOf(actors)]).toEqual([true, [keyIn(0), keyIn(1)]])
  }))

test('[AP73] a timer follows the clock of its group, also if that has stood still and the caller has no replica', () =>
  play(async ({ apps, sim, environment }) => {
    const shelf = apps[0].get(Shelf, keyIn(1))
    await shelf.take({ by: 'ann' })
    const members = ['n2', 'n3', 'n4']
    for (const node of members) sim.crash(node)
    await environment.sleep(60_000)
    for (const node of members) sim.restart(node)
    const updates = apps[0].watch(Shelf, keyIn(1))
    const armedMs = environment.nowMs()
    await shelf.closeIn({ ms: 20_000 })
    await environment.sleep(10_000)
    expect((await shelf.look()).left).toBe(2)
    await next(updates, ({ actors }) => actors[0]?.state.left === 0)
    expect(environment.nowMs() - armedMs).toBeGreaterThanOrEqual(20_000)
    expect(environment.nowMs() - armedMs).toBeLessThan(28_000)
  }))

test('[AP73] a process without a replica lets no timer fire by an earlier answer', () =>
  play(async ({ apps, processes, environment }) => {
    const shelf = apps[0].get(Shelf, keyIn(1))
    await shelf.closeIn({ ms: 300 })
    // As after a restart of all members.
    for (const replica of processes.flatMap(({ replicas }) => replicas[1] ?? [])) {
      const { time } = replica
      vi.spyOn(replica, 'time', 'get').mockReturnValue(time)
    }
    await environment.sleep(400)
    expect((await shelf.look()).left).toBe(3)
  }))

test('[AP74] callers in all processes take different couriers of all groups, and few try twice', () =>
  play(async ({ apps }) => {
    const keys = Array.from({ length: 50 }, (_, at) => `c${at}`)
    await Promise.all(keys.map(key => apps[0].get(Courier, key).start({ zone: 'north' })))
    let runs = 0
    const take = (at: number) =>
      apps[at % 5]?.transaction(async tx => {
        runs += 1
        const courier = await tx.take(Courier, 'free', 'north')
        await courier?.assign({ order: `${at}` })
        await tx.get(Note, `${at}`).add()
        return courier?.key
      })
    const taken = await Promise.all(keys.map((_, at) => take(at)))
    expect(taken.sort()).toEqual(keys.sort())
    expect(runs).toBeLessThan(65)
    expect(await take(0)).toBeUndefined()
    await apps[1].get(Courier, keyIn(1)).start({ zone: 'north' })
    expect(await take(0)).toBe(keyIn(1))
  }))

test('[AP74] a member gives different couriers to the callers of a process without a replica', () =>
  play(async ({ apps: [app], environment }) => {
    const keys = Array.from({ length: 10 }, (_, at) => keyIn(1, `${at}`))
    await Promise.all(keys.map(key => app.get(Courier, key).start({ zone: 'north' })))
    await environment.sleep(500)
    await app.find(Courier, 'free', 'north')
    const body = vi.fn(async (tx: Transaction) =>
      (await tx.take(Courier, 'free', 'north'))?.assign({ order: 'a' }),
    )
    await Promise.all(keys.slice(4).map(() => app.transaction(body)))
    expect(await app.find(Courier, 'free', 'north')).toHaveLength(4)
    expect(body).toHaveBeenCalledTimes(6)
  }))

test('[AP74] [AP54] an index is that of the process that asks, whichever the members have', () => {
  const Newer = actor({
    type: 'notes',
    state: () => ({ count: 0, text: '' }),
    index: { count: note => 10 * note.count },
    on: { add: note => ++note.count },
  })
  return playGroups(
    process => [process === 0 ? Newer : Note],
    async ({ apps: [app] }) => {
      await app.get(Newer, keyIn(1)).add()
      expect(keysOf(await app.find(Newer, 'count', 10))).toEqual([keyIn(1)])
      expect(await app.find(Newer, 'count', 1)).toEqual([])
      const take = (count: number) => app.transaction(async tx => (await tx.take(Newer, 'count', count))?.key)
      expect([await take(10), await take(1)]).toEqual([keyIn(1), undefined])
    },
  )
})

const Adding = saga({
  type: 'addings',
  steps: { add: { change: tx => tx.get(Note, keyIn(3)).add() }, tell: { call: async () => 'told' } },
})

test('[AP76] any process runs a saga once, and learns its end', () =>
  playGroups(
    () => [Note],
    async ({ apps }) => {
      const ends = await Promise.all(apps.map(app => app.run(Adding, keyIn(1), {})))
      expect(ends).toEqual(apps.map(() => ({ add: 1, tell: 'told' })))
    },
    [Adding],
  ))

test('[AP77] a process whose replica is gone does not fire its timers any more', () =>
  play(async ({ apps: [app], processes, environment }) => {
    await app.get(Shelf, keyIn(0)).closeIn({ ms: 2_000 })
    await environment.sleep(500)
    const changeStream = processes[1]?.replicas[0]?.changeStream as ChangeStream
    vi.spyOn(changeStream, 'changed').mockReturnValue()
    vi.spyOn(changeStream, 'contents', 'get').mockReturnValue({})
    vi.spyOn(changeStream, 'storedIndex').mockReturnValue(undefined)
    const calls = vi.spyOn(ActorCalls.prototype, 'call')
    await environment.sleep(15_000)
    expect(calls).toHaveBeenCalledTimes(1)
  }))
