import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { EventLog, readBlocks } from '@synod/runtime/host'
import { describe, expect, onTestFinished, test } from 'vitest'
import { clusterCommand } from '../config/command.ts'
import { unfitType } from '../node/admin/message-type.ts'
import { setPrincipal } from '../node/gateway/principal.ts'
import { EventRing, type NodeEvent } from '../node/logging/event-ring.ts'
import { Faults } from './faults/faults.ts'
import { type ClusterView, launcherApp } from './http.ts'
import type { NodeProcess } from './node-process.ts'

const kinds =
  'kill, pause, resume, restart, partition, heal, end, slow-disk, crash, drop, delay, duplicate, reorder'
const view: ClusterView & { readonly data: string } = {
  cluster: 'shop-<1>',
  data: '/data',
  launcherPid: 1,
  faultsAllowed: true,
  faults: [],
  nodes: [{ id: 'n1', url: 'http://127.0.0.1:8001', state: 'ready', pid: 5, restarts: 0, detail: '' }],
  dashboard: null,
}
const nodes = [{ spec: { id: 'n1' }, state: 'ready', resume: () => false } as unknown as NodeProcess]
const nothing = () => Promise.resolve()
const unused = () => Promise.reject(new Error('unused'))
const allowed = (events = new EventRing()) =>
  new Faults(nodes, ['orders.0'], { add: nothing, remove: nothing, replace: nothing }, (name, attributes) =>
    events.add(Date.now(), 'fault', name, attributes),
  )

function appWith(faults: Faults | undefined) {
  const app = launcherApp({ view: () => view, join: unused, faults, events: new EventRing() })
  return async (path: string, init?: RequestInit) => {
    const response = await app.request(path, init)
    return { status: response.status, body: (await response.json()) as { type: string; detail: string } }
  }
}
const post = (body: unknown): RequestInit => ({ method: 'POST', body: JSON.stringify(body) })

test('[ND116] a viewer gets the recordings of a node without their values, and no unlisted route', async () => {
  const app = launcherApp({ view: () => view, join: unused, faults: undefined, events: new EventRing() })
  app.get('/api/later', c => c.text('a value'))
  const paths = ['/api/recording?node=n1&file=kept', '/api/recording?node=n1&file=values', '/api/later']
  const statusesOf = (role: 'viewer' | 'operator') => {
    const incoming = { headers: {} }
    setPrincipal(incoming.headers, { name: role, role })
    return Promise.all(paths.map(async path => (await app.request(path, {}, { incoming })).status))
  }
  expect(await statusesOf('viewer')).toEqual([200, 403, 403])
  expect(await statusesOf('operator')).toEqual([200, 200, 200])
})

describe("the launcher's API", () => {
  test.each<[unknown, number, string]>([
    [{ kind: 'kill', node: 'n9' }, 400, 'there is no node n9; known nodes: n1'],
    [{ kind: 'partition', sides: [['n1'], ['n1']] }, 400, 'a node can be on one side only'],
    [{ kind: 'resume', node: 'n1' }, 409, 'cannot resume n1: it is ready'],
    [{ kind: 'partition', sides: [['n1']] }, 400, 'sides: must have at least 2 entries'],
    [{ kind: 'partition', sides: 'n1' }, 400, 'sides: must be a list, not a string'],
    [
      { kind: 'delay', from: 'n1', to: 'n1', delayMs: 10 },
      400,
      'messages from n1 to itself stay within the node, where faults do not apply; use two different nodes for --from and --to',
    ],
    [{ kind: 'explode' }, 400, `kind: there is no kind "explode"; it must be one of ${kinds}`],
    [
      { kind: 'dorp' },
      400,
      `kind: there is no kind "dorp"; it must be one of ${kinds}; did you mean "drop"?`,
    ],
    [{}, 400, `kind: must be one of ${kinds}`],
    [{ kind: 'drop', probability: 2 }, 400, 'probability: must be at most 1'],
    [{ kind: 'drop', seed: 0.5 }, 400, 'seed: must be a whole number'],
    [{ kind: 'drop', durationMs: 0 }, 400, 'durationMs: must be more than 0'],
    [{ kind: 'kill', node: 7 }, 400, 'node: must be a string, not a number'],
    [{ kind: 'kill', node: '' }, 400, 'node: must not be empty'],
    [{ kind: 'kill', nod: 'n1' }, 400, 'node is missing; unknown key "nod"; did you mean "node"?'],
    [[], 400, 'body: must be an object, not a list'],
    [undefined, 400, 'the body is empty: send a JSON value'],
    [{ kind: 'drop', messageType: 'acept' }, 400, `messageType: ${unfitType('acept')}`],
  ])('refuses the fault %j', async (body, status, detail) => {
    const answer = await appWith(allowed())('/api/faults', post(body))
    expect(answer.status).toBe(status)
    expect(answer.body.detail).toBe(detail)
    expect(answer.body.type).toBe(status === 400 ? 'urn:synod:problem:bad-request' : 'about:blank')
  })

  test('reports every fault in its feed, but no refused one', async () => {
    const feed = new EventRing()
    const app = launcherApp({ view: () => view, join: unused, faults: allowed(feed), events: feed })
    await app.request('/api/faults', post({ kind: 'drop', to: 'n1', durationMs: 10_000 }))
    await app.request('/api/faults', post({ kind: 'resume', node: 'n1' }))
    await app.request('/api/faults', { method: 'DELETE' })
    const events = (await (await app.request('/api/events?limit=9')).json()) as NodeEvent[]
    const about = { id: 'drop-1', text: 'drop messages *→n1 for 10 s', to: 'n1' }
    expect(events).toMatchObject([
      { actor: 'fault', name: 'fault', attributes: about },
      { actor: 'fault', name: 'fault over', attributes: about },
    ])
  })

  test('refuses a large body before it is read', async () => {
    expect(await appWith(allowed())('/api/faults', post('x'.repeat(100_000)))).toMatchObject({
      status: 413,
      body: { detail: 'the request body must not exceed 65536 bytes' },
    })
  })

  test('has no faults unless the cluster was started with them', async () => {
    const call = appWith(undefined)
    for (const method of ['GET', 'POST', 'DELETE']) {
      expect(await call('/api/faults', { method })).toMatchObject({
        status: 404,
        body: {
          detail:
            'fault injection is disabled, because the cluster was started without --faults; ' +
            `stop it, then run: ${clusterCommand} start --faults --data /data (the data is kept)`,
        },
      })
    }
  })
})

test("a reader of the launcher's tape gets each note once", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'launcher-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const tape = new EventLog(join(folder, 'launcher.rec'), 'launcher', () => ({ process: 'a' }))
  onTestFinished(() => tape.close())
  const app = launcherApp({
    view: () => view,
    join: unused,
    faults: undefined,
    events: new EventRing(tape),
    tape,
  })
  const read = async (query: string) => {
    const answer = await app.request(`/api/recording${query}`)
    const [block] = readBlocks(new Uint8Array(await answer.arrayBuffer()))
    return block
  }
  tape.note('n1', 'starts', {})
  const first = await read('')
  tape.note('n1', 'ready', {})
  const then = await read(`?after=${first?.end.sequence}:${first?.end.words}`)
  const names = [first, then].map(block =>
    [...(block?.entries() ?? [])].flatMap(one => ('name' in one ? one.name : [])),
  )
  expect(names).toEqual([['starts'], ['ready']])
})
