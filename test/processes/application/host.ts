/**
 * An application that uses Hono, msgpackr and other dependencies of Synod itself. It asserts after each step that Synod
 * has changed nothing else, and must then exit by itself. Arguments: a folder, and when Hono replaces the globals.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { differences, openFiles, serverSnapshot, snapshot } from './host-state.ts'

const [folder, override] = process.argv.slice(2)
const root = new URL('../../../', import.meta.url)
const load = (path: string) => import(new URL(path, root).href)
const requireIn = (part: string) => createRequire(new URL(`${part}/`, root))
const { getRequestListener } = await load('cluster/node_modules/@hono/node-server/dist/index.mjs')
const { Hono } = await load('cluster/node_modules/hono/dist/index.js')
const { z } = await load('cluster/node_modules/zod/index.js')
const msgpackrs = [
  await load('runtime/node_modules/msgpackr/node-index.js'),
  requireIn('runtime')('msgpackr'),
]
const shared = {
  pino: requireIn('cluster')('pino'),
  ws: requireIn('runtime')('ws'),
  sqlite: requireIn('runtime')('better-sqlite3'),
}
z.object({ name: z.string() }).parse({ name: '' })
for (const { addExtension } of msgpackrs) addExtension({ Class: Uint8Array, write: () => 'redacted' })

const hono = new Hono().get('/', () => new Response('host'))
const server = createServer(getRequestListener(hono.fetch, { overrideGlobalObjects: override === 'before' }))
await once(server.listen(0, '127.0.0.1'), 'listening')
const { port } = server.address() as AddressInfo
const url = `http://127.0.0.1:${port}`
await (await fetch(url)).text()
// The first snapshot loads Node's lazy modules.
snapshot(shared)
let before = snapshot(shared)
const serverBefore = serverSnapshot(server)

async function check(step: string, expected: readonly string[] = []): Promise<void> {
  assert.deepEqual({ [step]: differences(before, snapshot(shared)) }, { [step]: expected })
  assert.equal(await (await fetch(url)).text(), 'host')
  assert.equal(requireIn('runtime')('msgpackr'), msgpackrs[1])
  for (const { Packr } of msgpackrs) {
    const packr = new Packr({ moreTypes: true, bundleStrings: true })
    const values = [new Error('boom'), /a+/g, 'some longer text']
    assert.equal(String(packr.unpack(packr.pack(values))), String(values))
  }
}

const { actor, join, simulate } = await import('@synod/library')
await check('import')

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const options = { actors: [Counter], data: `${folder}/data`, server, deadlineMs: 60_000 }
const app = await join(options)
assert.equal(await app.get(Counter, 'a').add(), 1)
await check('join', ['process on exit'])
if (override === 'after') {
  const joined = snapshot(shared)
  getRequestListener(hono.fetch)
  assert.deepEqual(differences(joined, snapshot(shared)), ['globalThis.Request', 'globalThis.Response'])
  const exitListeners = before.get('process on exit')
  before = snapshot(shared).set('process on exit', exitListeners)
}

const { token } = JSON.parse(readFileSync(`${folder}/.synod/ports/${port}`, 'utf8'))
const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
const chunked: RequestInit = { method: 'PUT', body: new Blob(['1']).stream(), duplex: 'half' }
for (const [path, init] of [
  ['healthz'],
  ['metrics'],
  ['openapi.json'],
  ['kv/app/x', chunked],
  ['kv/app/x'],
] as const) {
  const response = await fetch(`${url}/_synod/${path}`, { headers, ...init })
  assert.ok(response.ok, `${path}: ${await response.text()}`)
}
await check('traffic', ['process on exit'])

await app.leave()
const again = await join(options)
assert.equal(await again.get(Counter, 'a').add(), 2)
await again.leave()
await check('leave')
// AP15 needs this listener.
assert.deepEqual(differences(serverBefore, serverSnapshot(server)), ['server on request'])

if (override === 'never') {
  const other = { ...options, server: undefined, name: 'other', members: { other: `127.0.0.1:${port}` } }
  await assert.rejects(join(other))
  const owner = await join({ ...options, server: undefined })
  await assert.rejects(join(other), { code: 'SYNOD_ALREADY_JOINED' })
  await owner.leave()
  await check('failed join')
  const seed = { actors: [Counter], seeds: 1 }
  await simulate(seed, app => Promise.allSettled([app.get(Counter, 'a').add()]))
  await assert.rejects(simulate(seed, () => Promise.reject(new Error('planned'))))
  await check('simulate')
}
const leaked = openFiles(options.data)
assert.deepEqual(leaked, [])
server.close()
process.stdout.write('unchanged')
