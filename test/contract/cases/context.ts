import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { actor, saga } from '@synod/library'
import { type Feature, range, until } from '../case.ts'

const storage = new AsyncLocalStorage<string>()
const currentUser = (): string => storage.getStore() ?? 'none'
const users: readonly string[] = range(12).map(index => `user-${index}`)

const Page = actor({
  type: 'pages',
  alwaysStore: true,
  state: (): { editors: string[] } => ({ editors: [] }),
  timers: { edit: page => void page.editors.push(currentUser()) },
  on: {
    edit(page) {
      page.editors.push(currentUser())
      return currentUser()
    },
    editLater: (_page, _args, { timer }) => timer('edit', 0),
  },
})

const Publish = saga({
  type: 'publications',
  steps: { change: { change: async () => currentUser() }, call: { call: async () => currentUser() } },
})

export const context: Feature = {
  actors: [Page],
  runs: [Publish],
  cases: {
    async 'methods that share a commit run in the contexts of their callers'({ app, other }) {
      const edits = users.map((user, at) =>
        storage.run(user, () => (at % 2 ? app : other).get(Page, 'calls').edit()),
      )
      assert.deepEqual(await Promise.all(edits), users)
    },
    async 'bodies that share a commit run in the contexts of their callers'({ app, other }) {
      const edits = users.map((user, at) =>
        storage.run(user, () => (at % 2 ? app : other).transaction(tx => tx.get(Page, 'bodies').edit())),
      )
      assert.deepEqual(await Promise.all(edits), users)
    },
    async 'timers and background steps run in no context'({ other }) {
      await storage.run('ann', () =>
        other.transaction(async tx => {
          await tx.get(Page, 'timer').editLater()
          await tx.run(Publish, 'background')
        }),
      )
      await until(async () => (await other.read(Page, 'timer')).state.editors.length > 0)
      assert.deepEqual((await other.read(Page, 'timer')).state.editors, ['none'])
      assert.deepEqual({ ...(await other.run(Publish, 'background')) }, { change: 'none', call: 'none' })
    },
  },
}
