/** Loads the guide's `app.ts` with Vite, edits an actor, and loads it again. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { actor } from 'synod'
import { createServer } from 'vite'

const server = { middlewareMode: true, ws: false, watch: null }
const vite = await createServer({
  configFile: false,
  logLevel: 'error',
  server,
  optimizeDeps: { noDiscovery: true },
})
const source = readFileSync('seats.ts', 'utf8')
async function edit(message) {
  writeFileSync('seats.ts', source.replace('the seat is taken', message))
  vite.moduleGraph.invalidateAll()
  return (await vite.ssrLoadModule('/seats.ts')).Seat
}

const First = await edit('first')
const { app } = await vite.ssrLoadModule('/app.ts')
const hold = Seat => app.get(Seat, 'a').hold({ user: 'ann' })
await hold(First)
const Second = await edit('second')
await assert.rejects(hold(Second), { code: 'SYNOD_DEFINITION_CONFLICT' })
assert.equal((await vite.ssrLoadModule('/app.ts')).app, app)
await assert.rejects(hold(First), { message: 'first' })
await assert.rejects(hold(Second), { message: 'second' })
writeFileSync('seats.ts', source)

// Second copies of the modules that must recognize the first.
const library = process.argv[2]
const { counter } = await vite.ssrLoadModule(`${library}/data/model/actors/counter.ts`)
const { ownersOf } = await import(`${pathToFileURL(library)}/hosts/join/open-applications.ts?copy`)
const { join } = await import(`${pathToFileURL(library)}/hosts/join/join.ts?copy`)
assert.equal(ownersOf(`${process.cwd()}/data/dev`).length, 1)
const Stock = actor({ type: 'stock', state: () => ({ left: counter(5) }), on: { look: stock => stock } })
assert.equal(await join({ actors: [Stock], data: 'data/dev' }), app)
assert.deepEqual(await app.get(Stock, 'a').look(), { left: 5 })

await app.leave()
await vite.close()
process.stdout.write('passed\n')
