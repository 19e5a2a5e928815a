import { AsyncLocalStorage } from 'node:async_hooks'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { type Cluster, next, play, Shelf, SoldOut } from '../app.fixture.ts'
import { counter, OutOfBounds } from '../data/model/actors/counter.ts'
import { actor } from '../data/model/actors/definition.ts'
import { rowKey } from '../data/model/actors/keys.ts'
import { NewerState } from '../data/model/actors/row.ts'

const settled = (calls: readonly Promise<unknown>[]) => Promise.allSettled(calls)

describe('methods', () => {
  test('[AP1, AP2] of three processes at once: each sale happens once, and no more than there is', () =>
    play([Shelf], async ({ apps }) => {
      const buyers = Array.from({ length: 30 }, (_, at) => `buyer ${at}`)
      const calls = buyers.map((by, at) => apps[(at % 3) as 0].get(Shelf, 'a').take({ by }))
      const ends = await settled(calls)
      const refused = ends.flatMap(end => (end.status === 'rejected' ? [end.reason] : []))
      expect([refused.length, refused.every(error => error instanceof SoldOut)]).toEqual([27, true])
      const { left, sold } = await apps[1].get(Shelf, 'a').look()
      const confirmed = ends.flatMap((end, at) => (end.status === 'fulfilled' ? [buyers[at]] : []))
      expect([left, [...sold].sort()]).toEqual([0, confirmed.sort()])
    }))

  test('[AP3] that wait together share a commit, and see each other', () =>
    play([Shelf], async ({ apps: [app], sim }) => {
      await app.get(Shelf, 'a').look()
      const turns = sim.turns
      const answers = await Promise.all(['x', 'y', 'z'].map(by => app.get(Shelf, 'a').take({ by })))
      expect(answers.map(({ sold }) => sold.length)).toEqual([1, 2, 3])
      expect(sim.turns - turns).toBeLessThan(60)
    }))

  test('[AP4] give copies, and reject what cannot be stored', () =>
    play([Shelf], async ({ apps: [app] }) => {
      const shelf = app.get(Shelf, 'a')
      const answer = await shelf.take({ by: 'x' })
      answer.sold.push('y')
      expect((await shelf.look()).sold).toEqual(['x'])
      await expect(shelf.spoil()).rejects.toThrow('the state of shelves.when is a Map')
    }))

  test('[AP5] leave no row behind in the first state', () =>
    play([Shelf], async ({ apps: [app] }) => {
      const updates = app.watch(Shelf, 'a')
      await app.get(Shelf, 'a').take({ by: 'x' })
      expect(await next(updates)).toMatchObject({ actors: [{ key: 'a', state: { left: 2 } }] })
      await app.get(Shelf, 'a').putBack()
      expect(await next(updates)).toMatchObject({ actors: [{ key: 'a', state: { left: 3, sold: [] } }] })
      expect(await next(app.watch(Shelf, ''))).toMatchObject({ actors: [], isSnapshot: true })
    }))

  test('[AP6] of actors with the same part before the slash are neighbours', () => {
    expect([rowKey('seats', 'abba/a1'), rowKey('shows', 'abba')]).toEqual(['abba/seats/a1', 'abba/shows'])
  })
})

test('[AP15] a process that leaves finishes its calls, and refuses later ones at once', () =>
  play([Shelf], async ({ apps: [app, other], environment }) => {
    const updates = app.watch(Shelf, 'd')
    await next(updates)
    const sale = app.get(Shelf, 'a').take({ by: 'x' })
    const trade = app.transaction(async tx => {
      await tx.get(Shelf, 'b').take({ by: 'y' })
      return tx.get(Shelf, 'c').take({ by: 'y' })
    })
    const ended = app.wiring.end()
    const beganAt = environment.nowMs()
    await expect(app.get(Shelf, 'a').look()).rejects.toThrow('this process has left its cluster')
    expect(environment.nowMs()).toBe(beganAt)
    await ended
    expect(await settled([sale, trade])).toMatchObject([{ status: 'fulfilled' }, { status: 'fulfilled' }])
    expect((await other.get(Shelf, 'c').look()).sold).toEqual(['y'])
    expect(await updates.next()).toMatchObject({ done: true })
    expect(await app.watch(Shelf, 'a').next()).toMatchObject({ done: true })
  }))

test('[AP8] a schema refuses arguments and states that do not fit', () => {
  const Age = actor({
    type: 'ages',
    state: () => ({ years: 0 }),
    schema: {
      state: z.object({ years: z.number().max(150) }),
      args: { grow: z.object({ by: z.number().min(1) }) },
    },
    on: {
      grow(age, { by }: { by: number }) {
        age.years += by
        return age.years
      },
    },
  })
  return play([Age], async ({ apps: [app] }) => {
    const ann = app.get(Age, 'ann')
    await expect(ann.grow({ by: 0 })).rejects.toThrow('the arguments of grow.by: ')
    await expect(ann.grow({ by: 151 })).rejects.toThrow('the state of ages.years: ')
    expect(await ann.grow({ by: 1 })).toBe(1)
  })
})

describe('a transaction', () => {
  test('[AP10] changes all of its actors, or none', () =>
    play([Shelf], async ({ apps: [one, other] }) => {
      await one.get(Shelf, 'b').take({ by: 'x' })
      const move = (times: number) =>
        one.transaction(async tx => {
          for (let count = 0; count < times; count++) await tx.get(Shelf, 'a').take({ by: 'tx' })
          await tx.get(Shelf, 'b').take({ by: 'tx' })
        })
      await expect(move(4)).rejects.toThrow(SoldOut)
      expect((await other.get(Shelf, 'b').look()).sold).toEqual(['x'])
      await move(2)
      expect((await other.get(Shelf, 'a').look()).sold).toEqual(['tx', 'tx'])
      expect((await other.get(Shelf, 'b').look()).sold).toEqual(['x', 'tx'])
    }))

  test('[AP10] begins again if an actor that it only read was changed', () =>
    play([Shelf], async ({ apps: [one, other] }) => {
      let runs = 0
      const outsideOfBody = AsyncLocalStorage.snapshot()
      await one.transaction(async tx => {
        const { left } = await tx.get(Shelf, 'a').look()
        if (++runs === 1) await outsideOfBody(() => other.get(Shelf, 'a').take({ by: 'other' }))
        await tx.get(Shelf, 'b').take({ by: `${left} left` })
      })
      expect([runs, (await one.get(Shelf, 'b').look()).sold]).toEqual([2, ['2 left']])
    }))

  test('[AP11] refuses calls after its end', () =>
    play([Shelf], async ({ apps: [app] }) => {
      let late: (() => Promise<unknown>) | undefined
      await app.transaction(async tx => {
        const shelf = tx.get(Shelf, 'a')
        late = () => shelf.look()
      })
      await expect(late?.()).rejects.toThrow('this transaction has ended')
    }))
})

describe('a counter', () => {
  const Show = actor({
    type: 'shows',
    state: () => ({ title: '', left: counter(5) }),
    on: {
      sell(show, { seats }: { seats: number }) {
        show.left.add(-seats)
      },
      sellAndFail(show) {
        show.left.add(-1)
        throw new Error('no')
      },
      name(show, { title }: { title: string }) {
        show.title = title
      },
      look: show => show,
    },
  })

  test('[AP7] changes without conflicts, and never beyond its bounds', () =>
    play([Show], async ({ apps }) => {
      await Promise.all(apps.map(app => app.get(Show, 'a').look()))
      const ends = await settled(
        Array.from({ length: 9 }, (_, at) => apps[(at % 3) as 0].get(Show, 'a').sell({ seats: 1 })),
      )
      const refused = ends.flatMap(end => (end.status === 'rejected' ? [end.reason] : []))
      expect([refused.length, refused.every(error => error instanceof OutOfBounds)]).toEqual([4, true])
      expect(await apps[0].get(Show, 'a').look()).toEqual({ title: '', left: 0 })
    }))

  test('[AP7] is part of its actor: nothing is added by a method that throws, or a transaction that fails', () =>
    play([Show], async ({ apps: [app, other] }) => {
      await expect(app.get(Show, 'a').sellAndFail()).rejects.toThrow('no')
      await app.get(Show, 'a').name({ title: 'Abba' })
      const tooMany = app.transaction(async tx => {
        await tx.get(Show, 'a').sell({ seats: 2 })
        await tx.get(Show, 'b').sell({ seats: 6 })
      })
      await expect(tooMany).rejects.toThrow(OutOfBounds)
      expect(await other.get(Show, 'a').look()).toEqual({ title: 'Abba', left: 5 })
    }))
})

describe('a timer', () => {
  test('[AP20] fires once, when nobody calls its actor', () =>
    play([Shelf], async ({ apps: [one, other], environment }) => {
      await one.get(Shelf, 'a').take({ by: 'x' })
      await one.get(Shelf, 'a').refillIn({ ms: 60_000 })
      await environment.sleep(59_000)
      expect((await other.get(Shelf, 'a').look()).left).toBe(2)
      const updates = other.watch(Shelf, 'a')
      expect(await next(updates)).toMatchObject({ isSnapshot: true, actors: [{ state: { left: 2 } }] })
      expect(await next(updates)).toMatchObject({ isSnapshot: false, actors: [{ state: { left: 3 } }] })
    }))

  test('[AP21] fires before a later method, in the order in which it was due', () =>
    play([Shelf], async ({ apps: [app], environment }) => {
      const shelf = app.get(Shelf, 'a')
      await Promise.all([shelf.closeIn({ ms: 40 }), shelf.refillIn({ ms: 20 })])
      await environment.sleep(50)
      await expect(shelf.take({ by: 'late' })).rejects.toThrow(SoldOut)
    }))

  test('[AP21] that throws stays due, and the calls of its actor fail until it succeeds', () => {
    let isReady = false
    const Door = actor({
      type: 'doors',
      state: () => ({ isOpen: false }),
      timers: {
        open(door) {
          if (!isReady) throw new Error('it is stuck')
          door.isOpen = true
        },
      },
      on: { openIn: (_, { ms }: { ms: number }, { timer }) => timer('open', ms), look: door => door },
    })
    return play([Door], async ({ apps: [app], environment }) => {
      await app.get(Door, 'a').openIn({ ms: 10 })
      await environment.sleep(1_000)
      await expect(app.get(Door, 'a').look()).rejects.toThrow('it is stuck')
      expect(await app.get(Door, 'b').look()).toEqual({ isOpen: false })
      isReady = true
      expect(await app.get(Door, 'a').look()).toEqual({ isOpen: true })
    })
  })

  test('[AP22] can be moved and cancelled', () =>
    play([Shelf], async ({ apps: [app], environment }) => {
      const shelf = app.get(Shelf, 'a')
      await shelf.closeIn({ ms: 1_000 })
      await shelf.closeIn({ ms: 5_000 })
      await environment.sleep(2_000)
      expect((await shelf.look()).left).toBe(3)
      await shelf.keepOpen()
      await environment.sleep(10_000)
      expect((await shelf.look()).left).toBe(3)
    }))
})

describe('the time of timers', () => {
  const restart = async ({ sim, environment }: Cluster, nodes: readonly string[], awayMs: number) => {
    for (const node of nodes) sim.crash(node)
    await environment.sleep(awayMs)
    for (const node of nodes) sim.restart(node)
  }

  test('[AP23] went on while a process was away', () =>
    play([Shelf], async cluster => {
      const { apps, environment } = cluster
      await apps[0].get(Shelf, 'a').take({ by: 'x' })
      await restart(cluster, ['n3'], 60_000)
      await apps[2].get(Shelf, 'a').refillIn({ ms: 20_000 })
      await environment.sleep(15_000)
      expect((await apps[0].get(Shelf, 'a').look()).left).toBe(2)
      await environment.sleep(6_000)
      expect((await apps[0].get(Shelf, 'a').look()).left).toBe(3)
    }))

  test('[AP23] is not lost when all processes restart at once', () =>
    play([Shelf], async cluster => {
      const [app] = cluster.apps
      await app.get(Shelf, 'a').take({ by: 'x' })
      await app.get(Shelf, 'a').refillIn({ ms: 60_000 })
      await cluster.environment.sleep(50_000)
      await restart(cluster, ['n1', 'n2', 'n3'], 1_000)
      await cluster.environment.sleep(17_000)
      expect((await app.get(Shelf, 'a').look()).left).toBe(3)
    }))
})

test('[AP35] newer code migrates an older state, which older code then leaves alone', () => {
  const Old = actor({
    type: 'users',
    state: () => ({ name: 'nobody' }),
    on: {
      name: user => user.name,
      rename(user, { to }: { to: string }) {
        user.name = to
      },
    },
  })
  const New = actor({
    type: 'users',
    version: 2,
    state: () => ({ names: [] as string[] }),
    migrations: { 2: { from: ['name'], to: ['names'], run: ({ name }) => ({ names: name.split(' ') }) } },
    on: {
      names: user => user.names,
      add(user, { name }: { name: string }) {
        user.names.push(name)
      },
    },
  })
  const program = async ({ apps: [old, newer] }: Cluster) => {
    await old.get(Old, 'ann').rename({ to: 'Ann Lee' })
    expect(await newer.get(New, 'ann').names()).toEqual(['Ann', 'Lee'])
    expect(await old.get(Old, 'ann').name()).toBe('Ann Lee')
    await newer.get(New, 'ann').add({ name: 'May' })
    await expect(old.get(Old, 'ann').name()).rejects.toThrow(NewerState)
    expect(await newer.get(New, 'ann').names()).toEqual(['Ann', 'Lee', 'May'])
  }
  return play([Old], program, [New])
})

test('[AP36] old and new code work with the same actors while a field is added', () => {
  const on = {
    look: (user: { name: string }) => user,
    rename(user: { name: string }, { to }: { to: string }) {
      user.name = to
    },
  }
  const Old = actor({ type: 'users', state: () => ({ name: '' }), on })
  const New = actor({
    type: 'users',
    state: () => ({ name: '', tags: ['new'] }),
    on: {
      ...on,
      tag: (user, { tag }: { tag: string }) => user.tags.push(tag),
      forget: user => void Reflect.deleteProperty(user, 'tags'),
    },
  })
  const program = async ({ apps: [old, newer] }: Cluster) => {
    await old.get(Old, 'ann').rename({ to: 'Ann' })
    expect(
      await next(newer.watch(New, 'ann'), ({ actors }) => actors[0]?.state.name === 'Ann'),
    ).toMatchObject({
      actors: [{ state: { name: 'Ann', tags: ['new'] } }],
    })
    expect(await newer.get(New, 'ann').tag({ tag: 'vip' })).toBe(2)
    await old.get(Old, 'ann').rename({ to: 'Anna' })
    expect(await newer.get(New, 'ann').look()).toEqual({ name: 'Anna', tags: ['new', 'vip'] })
    await expect(newer.get(New, 'ann').forget()).rejects.toThrow(
      'the state of users is missing the field tags',
    )
  }
  return play([Old], program, [New])
})
