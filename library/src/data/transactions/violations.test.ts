import { expect, test } from 'vitest'
import { actor, job, mutation, saga, UniqueViolation, unique, workflow } from '../../index.ts'
import { Lot, playLive } from '../../live/live.fixture.ts'
import type { Transaction } from '../model/transaction.ts'
import { deploy } from '../queries/deployments.fixture.ts'
import { User } from './users.fixture.ts'

const Report = job({ type: 'reports', run: () => undefined })
const Page = actor({
  type: 'pages',
  state: () => ({ slug: '', next: '' }),
  index: { slug: unique(page => page.slug) },
  timers: {
    publish(page) {
      page.slug = page.next
    },
  },
  on: {
    rename(page, slug: string) {
      page.slug = slug
    },
    plan(page, slug: string, { timer }) {
      Object.assign(page, { slug: `draft of ${slug}`, next: slug })
      timer('publish', 1_000)
    },
    cancel: (_page, _args, { cancelTimer }) => cancelTimer('publish'),
    remove(_page, _args, { deleteActor, run, key }) {
      run(Report, key)
      deleteActor()
    },
    slug: page => page.slug,
  },
})

test.each(['a call', 'a transaction', 'the other actor'])(
  '[UQ6] a timer that adds a duplicate is logged and retried with backoff, until %s repairs it',
  repair => {
    const logs: string[] = []
    const logger = (_: string, message: string): void => void logs.push(message)
    return deploy({ actors: [Page], logger }, async ({ members: [app], environment }) => {
      const page = app.get(Page, 'b')
      await app.get(Page, 'a').rename('home')
      await page.plan('home')
      await environment.sleep(60_000)
      const failures = logs.filter(line => /timer publish of pages b failed.*unique index slug/.test(line))
      // Each of the three members tries at most seven times in a minute.
      expect(failures.length).toSatisfy(count => count >= 3 && count <= 21)
      await expect(page.slug()).rejects.toThrow(UniqueViolation)
      await expect(page.rename('other')).rejects.toThrow(UniqueViolation)
      if (repair === 'a call') await page.cancel()
      else if (repair === 'a transaction') await app.transaction(tx => tx.get(Page, 'b').cancel())
      else await app.get(Page, 'a').rename('old home')
      await environment.sleep(70_000)
      const { state } = await app.read(Page, 'b')
      expect(state.slug).toBe(repair === 'the other actor' ? 'home' : 'draft of home')
    })
  },
)

test('[UQ1] a deletion that starts a job is no duplicate of the initial state', () =>
  deploy({ actors: [Page], runs: [Report] }, async ({ members: [app], environment }) => {
    for (const key of ['a', 'b']) await app.get(Page, key).rename(key)
    await app.transaction(tx => Promise.all(['a', 'b'].map(key => tx.get(Page, key).remove())))
    await environment.sleep(5_000)
    await app.handle(Report, 'b').result()
    expect(await app.count(Page)).toBe(0)
  }))

test('[UQ7] a violation ends a job, a saga and a workflow after one attempt', () => {
  let attempts = 0
  let outside: Pick<Transaction, 'get'>
  const duplicate = (tx: Pick<Transaction, 'get'>) => tx.get(User, 'b').create({ email: 'a' })
  const call = async () => {
    attempts += 1
    await duplicate(outside)
  }
  const failing = [
    job({ type: 'job', run: call }),
    saga({ type: 'change', steps: { add: { change: duplicate } } }),
    saga({ type: 'call', steps: { add: { call } } }),
    workflow({ type: 'step', run: ctx => ctx.step('add', call) }),
    workflow({ type: 'transaction', run: ctx => ctx.transaction('add', duplicate) }),
  ]
  const Compensated = saga({ type: 'undo', steps: { add: { call, undo: { call: () => undefined } } } })
  return deploy({ actors: [User], runs: [...failing, Compensated] }, async ({ members: [app] }) => {
    outside = app
    await app.get(User, 'a').create({ email: 'a' })
    const message = expect.stringContaining('unique index email')
    for (const type of failing)
      await expect(app.run(type as typeof Compensated, 'k')).rejects.toMatchObject({
        name: 'Undone',
        message,
      })
    await expect(app.run(Compensated, 'k')).rejects.toMatchObject({ code: 'SYNOD_SAGA_PARKED' })
    expect(attempts).toBe(4)
  })
})

test('[UQ7] a mutation reports a violation to the browser, without a key', () => {
  const api = {
    signUp: mutation({ run: tx => tx.get(User, `secret ${Math.random()}`).create({ email: 'a' }) }),
  }
  return playLive(
    api,
    async ({ connect }) => {
      const [client] = connect()
      await client.signUp()
      await expect(client.signUp()).rejects.toMatchObject({
        code: 'REJECTED',
        message: 'this email is already in use',
        data: { code: 'SYNOD_UNIQUE_VIOLATION', type: 'users', index: 'email' },
      })
    },
    { actors: [Lot, User] },
  )
})
