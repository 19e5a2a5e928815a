import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { play } from '../../../app.fixture.ts'
import { job } from '../../../runs/jobs/model/definition.ts'
import { type Saga, saga } from '../../../runs/journal/definition.ts'
import { type Queue, queue } from '../../../runs/queues/model/definition.ts'
import { workflow } from '../../../runs/workflows/model/definition.ts'
import { actor } from './definition.ts'
import { DefinitionConflict, Registry } from './registry.ts'

const type = 'mails'
const conflict = { code: DefinitionConflict.code, message: expect.stringContaining('join or connect again') }
const users = () => actor({ type: 'users', state: () => ({ name: '' }), index: { name: 'name' } })

test.each<[string, (text: string) => Saga, (text: string) => unknown]>([
  ['job', text => job({ type, run: () => text }), text => text],
  ['saga', text => saga({ type, steps: { send: { call: () => text } } }), send => ({ send })],
  ['workflow', text => workflow({ type, run: async () => text }), text => text],
])(
  '[AP90] a second %s of one type throws until it is registered, and then runs for all',
  (_, define, resultOf) =>
    play([], async ({ apps }) => {
      const [app] = apps
      const [First, Second] = [define('first'), define('second')]
      expect(() => app.wiring.define([], [First, Second])).toThrow('two definitions have the type mails')
      for (const { wiring } of apps) wiring.define([], [First, First])
      await expect(app.run(Second, 'a')).rejects.toMatchObject(conflict)
      await expect(app.transaction(tx => tx.start(Second))).rejects.toMatchObject(conflict)
      expect(await app.run(First, 'a')).toEqual(resultOf('first'))
      for (const { wiring } of apps) wiring.define([], [Second])
      expect(await app.run(First, 'b')).toEqual(resultOf('second'))
    }),
)

test('[AP90] every operation rejects an unregistered copy of a registered actor', () => {
  const [User, Copy] = [users(), users()]
  return play([User], async ({ apps: [app] }) => {
    for (const use of [
      () => app.get(Copy, 'a').create({ name: 'Ann' }),
      () => app.transaction(tx => tx.get(Copy, 'a').create({ name: 'Ann' })),
      () => app.read(Copy, 'a'),
      () => app.list(Copy, ''),
      () => app.find(Copy, 'name', 'Ann'),
      () => app.watch(Copy, '').next(),
    ])
      await expect((async () => use())()).rejects.toMatchObject(conflict)
    expect(await app.list(User, '')).toEqual([])
  })
})

test('[AP90] a method or timer cannot start an unregistered copy of a registered job', () => {
  const [Mail, Other] = [job({ type, run: () => 1 }), job({ type, run: () => 2 })]
  const Sender = actor({
    type: 'senders',
    state: () => ({}),
    timers: { send: (_, { run }) => run(Other, 'b') },
    on: {
      send: (_, isOther: boolean, { run }) => run(isOther ? Other : Mail, 'a'),
      arm: (_state, _, { timer }) => timer('send', 0),
    },
  })
  return play([Sender], async ({ apps: [app] }) => {
    app.wiring.define([], [Mail])
    await expect(app.get(Sender, 'a').send(true)).rejects.toMatchObject(conflict)
    await expect(app.transaction(tx => tx.get(Sender, 'a').send(true))).rejects.toMatchObject(conflict)
    await app.get(Sender, 'a').send(false)
    await app.get(Sender, 'a').arm()
    await expect(app.get(Sender, 'a').send(false)).rejects.toMatchObject(conflict)
    await expect(app.transaction(tx => tx.get(Sender, 'a').send(false))).rejects.toMatchObject(conflict)
    expect(await app.sagas.status(Mail, 'b')).toBeUndefined()
  })
})

test('[AP90] a type cannot change its kind, and a rejected call registers nothing', () => {
  const registry = new Registry(one => one)
  registry.register([users()])
  const [Mail, Clash] = [job({ type, run: () => 1 }), job({ type: 'users', run: () => 1 })]
  expect(() => registry.register([Mail, Clash])).toThrow('both an actor and a run')
  expect(() => registry.require(Mail)).toThrow('job mails is not registered')
})

test('[AP90] queues of one name need equal limits, unless a later call registers new ones', () =>
  play([], async ({ apps }) => {
    const [app] = apps
    const out = (concurrency: number): Queue => queue({ name: 'out', concurrency })
    const jobIn = (name: string, queue: Queue) => job({ type: name, queue, run: () => 1 })
    const flowIn = (name: string, queue: Queue) =>
      workflow({ type: name, run: ctx => ctx.step('send', () => 1, { queue }) })
    const Early = jobIn('early', out(1))
    expect(() => app.wiring.define([], [Early, jobIn('b', out(2))])).toThrow('two queues are named out')
    for (const { wiring } of apps) wiring.define([], [Early, jobIn('b', out(1))])
    const [Equal, Different] = [flowIn('equal', out(3)), flowIn('different', out(4))]
    for (const { wiring } of apps) wiring.define([], [jobIn('late', out(3)), Equal, Different])
    expect([await app.run(Early, 'a'), await app.run(Equal, 'a')]).toEqual([1, 1])
    await expect(app.run(Different, 'a')).rejects.toThrow('queue out is not the registered one')
    expect(await app.queues.list()).toMatchObject([{ name: 'out', limits: { concurrency: 3 } }])
  }))

test('[AP90] reloads retain no definition that the program has dropped', async () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as () => void
  const dropped: WeakRef<object>[] = []
  const application = await play([], async ({ apps: [app] }) => {
    for (let reload = 0; reload < 50; reload++) {
      const [User, Mail] = [users(), job({ type, run: () => reload })]
      app.wiring.define([User], [Mail])
      await app.get(User, 'a').get()
      await app.find(User, 'name', 'Ann')
      await app.run(Mail, `${reload}`)
      dropped.push(new WeakRef(User.definition), new WeakRef(Mail))
    }
    return app
  })
  const retained = (): number => {
    collect()
    return dropped.filter(one => one.deref() !== undefined).length
  }
  await expect.poll(retained).toBeLessThan(10)
  expect(application.wiring.registry.actors.size).toBe(1)
})
