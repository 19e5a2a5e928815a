/** Pages in each feature that stores or copies values. */
import { expect, test } from 'vitest'
import { actor, collection, job, type Listing, saga } from '../index.ts'
import { collect, flow, range, withCluster } from '../runs/workflows/workflows.fixture.ts'

type Page = Listing<object>
type Boxed = { page: Page }

const Item = actor({ type: 'items', state: () => ({ text: '' }) })
const Echo = saga({ type: 'echoes', steps: { echo: { call: ({ page }: Boxed) => page } } })
const EchoJob = job({ type: 'echo-jobs', run: async ({ page }: Boxed) => page })
const Box = actor({
  type: 'boxes',
  state: () => ({ page: null as Page | null, log: collection<Page>() }),
  on: {
    keep(box, page: Page, context) {
      box.page = page
      box.log.append(page)
      context.run(Echo, context.key, { page })
      return page.next
    },
    page: box => ({ page: box.page, absent: undefined }),
  },
})
const actors = [Item, Box]

test.each(['member', 'client'])('[VL3] a %s keeps next in states, arguments and results', role =>
  withCluster(
    async cluster => {
      cluster.deploy(Echo, EchoJob)
      const app = role === 'client' ? cluster.connect() : cluster.follower
      await app.get(Item, 'i').create({})
      const page = await app.list(Item, '', { limit: 1 })
      const updates = app.watch(Box, 'a')
      expect(await app.get(Box, 'a').keep(page)).toBe('i')
      await app.once('k', async () => page)
      await cluster.settles('completed')
      let watched: Page | null | undefined
      while (!watched) watched = (await updates.next()).value?.actors[0]?.state.page
      await updates.return()
      const pages = [
        watched,
        (await cluster.app.get(Box, 'a').page()).page,
        (await app.read(Box, 'a')).state.page,
        (await app.list(Box, ''))[0]?.state.page,
        (await app.query(db => db.list(Box, '')))[0]?.state.page,
        (await app.entries(Box, 'a', 'log')).entries[0]?.value,
        await app.once<Page | null>('k', async () => null),
        (await app.run(Echo, 'a', { page })).echo,
        await app.run(EchoJob, 'a', { page }),
      ]
      expect(pages.map(one => one?.next)).toEqual(pages.map(() => 'i'))
    },
    { actors },
  ),
)

test.each([0, 20_000])('[VL3] a workflow pages through all actors after a crash (padding: %d)', length =>
  withCluster(
    async cluster => {
      const Flow = flow(async (ctx, { page: first }: Boxed) => {
        const keys = first.map(({ key }) => key)
        for (let page = first; page.next !== undefined; keys.push(...page.map(({ key }) => key))) {
          const after = page.next
          page = await ctx.transaction('page', tx => tx.list(Item, '', { limit: 2, after }), { id: after })
        }
        const pages = [
          await ctx.step('load', ({ emit }) => emit(first).then(() => first)),
          (await ctx.child('child', Echo, { page: first })).echo,
          (await ctx.receive('go')) as Page,
        ]
        return { keys, cursors: pages.map(page => page.next), first }
      })
      cluster.deploy(Flow, Echo)
      const keys = range(7).map(String)
      for (const key of keys) await cluster.app.get(Item, key).create({ text: 'x'.repeat(length) })
      const page = await cluster.app.list(Item, '', { limit: 1 })
      await cluster.start('a', { page })
      await cluster.until(async () => (await cluster.status())?.waitingFor?.includes('go#1'))
      cluster.restart()
      await cluster.signal('go', page)
      const result = await cluster.run('a', { page })
      expect(result).toMatchObject({ keys, cursors: ['0', '0', '0'] })
      expect(result).toHaveProperty('first.next', '0')
      expect(await collect(cluster.app.stream(Flow, 'a'))).toHaveProperty('0.value.next', '0')
    },
    { actors, verifiesReplay: true },
  ),
)
