/** Runs the recipes of docs/how-to/testing.md in Jest, which gives each test file its own realm. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { filesOf, installProject, runIn, writeFiles } from './recipe.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-jest-'))
const { 'jest.config.js': config = '', ...recipe } = filesOf('how-to/testing.md')

const realmTests = `
import { mkdtempSync } from 'node:fs'
import { jest } from '@jest/globals'
import { actor, counter, join, OutOfBounds, saga, simulate, SynodError } from 'synod'
class Closed extends Error {}
const Cart = actor({
  type: 'carts',
  state: () => ({ items: [], left: counter(0) }),
  index: { size: cart => cart.items.length },
  on: {
    add: (cart, item) => void cart.items.push(item),
    echo: (_cart, value) => value,
    take: cart => cart.left.add(-1),
    close() { throw new Closed() },
  },
})
// The result of json() belongs to the outer realm.
const foreign = () => Response.json({ tags: ['new'] }).json()
const Order = saga({ type: 'orders', steps: { pay: { call: foreign } } })
const options = { actors: [Cart], runs: [Order], deadlineMs: 60_000 }
async function useEverything(app) {
  const cart = app.get(Cart, 'a')
  await cart.add(await foreign())
  expect((await app.find(Cart, 'size', 1))[0].state.items).toStrictEqual([{ tags: ['new'] }])
  const rich = { at: new Date(0), map: new Map([[1, {}]]), none: undefined }
  expect(await cart.echo(rich)).toStrictEqual(rich)
  expect((await cart.echo(rich)).at).toBeInstanceOf(Date)
  expect(await app.run(Order, 'a', await foreign())).toStrictEqual({ pay: { tags: ['new'] } })
  await expect(cart.take()).rejects.toBeInstanceOf(OutOfBounds)
  await expect(app.transaction(tx => tx.get(Cart, 'a').close())).rejects.toBeInstanceOf(Closed)
}
afterEach(() => jest.useRealTimers())

test('a member, its backup and its errors', async () => {
  const data = mkdtempSync('data-')
  const app = await join({ ...options, data: data + '/a' })
  await useEverything(app).then(() => app.backup(data + '/backup')).finally(() => app.leave())
  await expect(join({ ...options, data: data + '/b', restore: 'missing' })).rejects.toBeInstanceOf(SynodError)
  const restored = await join({ ...options, data: data + '/b', restore: data + '/backup' })
  expect(await restored.list(Cart, '').finally(() => restored.leave())).toHaveLength(1)
})
test('simulations with fake timers', async () => {
  jest.useFakeTimers()
  await simulate({ ...options, faults: false }, useEverything)
  await simulate({ ...options, seeds: 1 }, async () => {}, useEverything)
})
test('join warns about fake timers', async () => {
  jest.useFakeTimers({ advanceTimers: true })
  const logger = { info() {}, warn: jest.fn(), error() {} }
  await (await join({ ...options, logger, data: mkdtempSync('data-') })).leave()
  expect(logger.warn.mock.calls[0][1].code).toBe('SYNOD_FAKE_TIMERS')
})
`

beforeAll(() => installProject(folder, ['jest@30.5.2', '@swc/core@1.16.32', '@swc/jest@0.2.39']))
afterAll(() => rmSync(folder, { recursive: true }))

test.each([
  { type: 'module', flags: ['--experimental-vm-modules'], files: {} },
  { type: 'commonjs', flags: [], files: { 'jest.config.js': config } },
])('[AP117] the tests of a $type project pass, and Jest exits', async ({ type, flags, files }) => {
  const project = join(folder, type)
  writeFiles(project, {
    ...recipe,
    ...files,
    'realm.test.js': realmTests,
    'package.json': JSON.stringify({ type }),
  })
  const jest = [join(folder, 'node_modules/jest/bin/jest.js'), `--cacheDirectory=${folder}/cache`]
  const output = await runIn(
    project,
    process.execPath,
    ...flags,
    ...jest,
    '--detectOpenHandles',
    '--testTimeout=120000',
  )
  expect(output).toContain('5 passed, 5 total')
  expect(output).not.toMatch(/open handle|torn down|after tests are done/)
})
