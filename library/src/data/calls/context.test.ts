import { AsyncLocalStorage } from 'node:async_hooks'
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'

const request = new AsyncLocalStorage<string>()
const Doc = actor({
  type: 'docs',
  state: () => ({ authors: [] as string[] }),
  on: {
    edit: (doc, user: string) => void doc.authors.push(`${user} as ${request.getStore()}`),
    authors: doc => doc.authors,
  },
})

test('[CX1] methods that share a commit, and conflict with other processes, see their own context', () =>
  play([Doc], async ({ apps }) => {
    const users = Array.from({ length: 20 }, (_, at) => `user${at}`)
    const edits = apps.flatMap(app => [
      ...users.map(user => request.run(user, () => app.get(Doc, 'a').edit(user))),
      app.get(Doc, 'a').edit('undefined'),
    ])
    await Promise.all(edits)
    const expected = apps.flatMap(() => [...users, 'undefined'].map(user => `${user} as ${user}`))
    expect((await apps[0].get(Doc, 'a').authors()).sort()).toEqual(expected.sort())
  }))

// The flag selects the implementation of Node.js 22.
test.for([[], ['--no-async-context-frame']])(
  '[CX2] the context is empty even if a request loaded the package, or earlier work used enterWith (%#)',
  async flags => {
    const program = `
      const request = new (require('node:async_hooks').AsyncLocalStorage)()
      request.run('first', async () => {
        const { inEmptyContext } = require(process.argv[1])
        inEmptyContext(() => request.enterWith('leaked'))
        const later = await inEmptyContext(() => Promise.resolve().then(() => request.getStore()))
        console.log(JSON.stringify([inEmptyContext(() => request.getStore()), later, request.getStore()]))
      })`
    const module = fileURLToPath(new URL('../../../../cluster/src/client/async-context.ts', import.meta.url))
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, '-e', program, module])
    expect(JSON.parse(stdout)).toEqual([null, null, 'first'])
  },
)
