/** Hot reloads and several bundles in Vite, for a member and for a client. */
import { mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { root } from '../cluster.fixture.ts'
import { linkLibrary } from '../library-link.fixture.ts'
import { runIn, writeFiles } from '../recipe.fixture.ts'
import { startMember } from './member.fixture.ts'

const place = realpathSync(mkdtempSync(join(tmpdir(), 'synod-vite-')))
afterAll(() => rmSync(place, { recursive: true }))

const shop = `
  import { actor, job } from 'synod'
  const release = 'first'
  export class SoldOut extends Error {}
  export const Seat = actor({
    type: 'seats',
    state: () => ({ user: '' }),
    on: {
      sell(seat, user) {
        if (seat.user !== '') throw new SoldOut()
        seat.user = user
      },
      owner: seat => release + ' ' + seat.user,
    },
  })
  export const Receipt = job({ type: 'receipts', run: () => release })`

const program = (end: string): string => `
  import assert from 'node:assert/strict'
  import { readFileSync, writeFileSync } from 'node:fs'
  import { setTimeout } from 'node:timers/promises'
  import { build, createServer } from 'vite'

  const common = { configFile: false, logLevel: 'error', ssr: { external: ['synod'] } }
  const watch = { ignored: ['**/data/**', '**/dist-*/**'] }
  const vite = await createServer({ ...common, server: { middlewareMode: true, ws: false, watch }, optimizeDeps: { noDiscovery: true } })
  const load = () => vite.environments.ssr.runner.import('/app.js')
  const first = await load()
  await first.app.get(first.Seat, 'a').sell('ann')

  let second = first
  while (await second.app.get(second.Seat, 'a').owner() === 'first ann') {
    // The watcher may not be ready for the first edit.
    writeFileSync('shop.js', readFileSync('shop.js', 'utf8').replace("'first'", "'second'"))
    await setTimeout(500)
    second = await load()
  }
  const modules = [first, second]
  for (const minify of [false, true]) {
    await build({ ...common, build: { ssr: 'app.js', minify, outDir: 'dist-' + minify } })
    modules.push(await import('./dist-' + minify + '/app.js'))
  }
  for (const { app, Seat, SoldOut, Receipt } of modules) {
    assert.equal(app, first.app)
    await assert.rejects(app.get(Seat, 'a').sell('bob'), SoldOut)
    console.log(await app.get(Seat, 'a').owner(), await (await app.start(Receipt)).result())
  }
  await vite.close()
  // The process exits only if this ends all that the modules have opened.
  await second.app.${end}()`

test.each([
  ['join', 'leave'],
  ['connect', 'close'],
])('[AP91, AP111, CN37] reloaded modules and bundles share the result of %s', async (entry, end) => {
  const project = join(place, entry)
  const options = entry === 'join' ? { data: 'data' } : await startMember(join(place, 'member'))
  linkLibrary(project)
  symlinkSync(join(root, 'dashboard/node_modules/vite'), join(project, 'node_modules/vite'))
  writeFiles(project, {
    'package.json': '{ "type": "module" }',
    'shop.js': shop,
    'app.js': `
      import { ${entry} } from 'synod'
      import { Receipt, Seat } from './shop.js'
      export * from './shop.js'
      export const app = await ${entry}({ actors: [Seat], runs: [Receipt], deadlineMs: 60_000, ...${JSON.stringify(options)} })`,
    'program.js': program(end),
  })
  const output = await runIn(project, process.execPath, 'program.js')
  expect(output).toContain(`first ann second\n${'second ann second\n'.repeat(3)}`)
  expect(output).not.toContain('SYNOD_')
})
