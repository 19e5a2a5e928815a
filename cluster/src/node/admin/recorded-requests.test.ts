import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type EdgeRequest, Recordings } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { Hono } from 'hono'
import { afterEach, expect, test } from 'vitest'
import { findRequests } from './recorded-requests.ts'
import type { RecordingSource } from './recording.ts'

const undo: (() => void)[] = []
afterEach(() => {
  for (const step of undo.splice(0)) step()
})

function recorded(count: number): Recordings {
  const ports = { subjects: {}, links: () => [], tellOthers: () => undefined }
  const folder = mkdtempSync(join(tmpdir(), 'synod-requests-'))
  const recordings = new Recordings({ node: nodeId('n1'), folder, ...ports })
  undo.push(
    () => recordings.stop(),
    () => rmSync(folder, { recursive: true }),
  )
  for (let event = 1; event <= count; event++) recordings.ended(request(event))
  return recordings
}

/** The one with the number 100 takes 100 ms. */
function request(event: number): EdgeRequest {
  const beganMs = performance.now() - event
  return {
    event,
    beganMs,
    endedMs: beganMs + event,
    trace: [0, 0, 0, event],
    span: [0, event],
    parent: undefined,
    isSampled: false,
    route: 'PUT /kv/:keyspace/:key',
    path: `/kv/kv/k${event}`,
    client: 'test',
    status: event % 100 === 0 ? 503 : 200,
    outcome: event % 100 === 0 ? 'unavailable' : 'ok',
    transaction: { session: 'n1.s', sequence: event },
  }
}

async function ask(recordings: RecordingSource, query: string) {
  const app = new Hono().get('/', async c => c.json(await findRequests(c, recordings)))
  app.onError((error, c) => c.json({ detail: error.message }, 400))
  const response = await app.request(`/?${query}`)
  return { status: response.status, body: (await response.json()) as never }
}

test('requests are found by key and by duration, and all are counted', async () => {
  const recordings = recorded(2_000)
  expect((await ask(recordings, 'about=k7')).body).toMatchObject({
    requests: [{ node: 'n1', path: '/kv/kv/k7', transaction: 'n1.s:7', outcome: 'ok' }],
    found: 1,
  })
  const slow = await ask(recordings, 'slowerThanMs=1500&limit=2')
  expect(slow.body).toMatchObject({
    requests: [{ path: '/kv/kv/k2000' }, { path: '/kv/kv/k1999' }],
    found: 501,
  })
  expect((await ask(recordings, 'failed=true')).body).toMatchObject({ found: 20 })
})

test('a wrong query is refused in a sentence', async () => {
  const recordings = recorded(0)
  expect(await ask(recordings, 'limit=5000')).toMatchObject({ status: 400 })
  expect((await ask(recordings, 'slow=1')).body).toMatchObject({ detail: /unknown key "slow"/ })
})

test('the node works on after each block', async () => {
  const recordings = recorded(10)
  const [block] = [...recordings.read('requests', 0, Number.MAX_SAFE_INTEGER)]
  if (block === undefined) throw new Error('nothing is recorded')
  const order: string[] = []
  const source: RecordingSource = {
    recorder: { isOn: true },
    *read(name) {
      for (const part of name === 'requests' ? ['first', 'second'] : []) {
        order.push(part)
        setImmediate(() => order.push('work'))
        yield block
      }
    },
  }
  await ask(source, '')
  expect(order.slice(0, 3)).toEqual(['first', 'work', 'second'])
})
