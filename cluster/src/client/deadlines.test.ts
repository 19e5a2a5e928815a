/** Deadlines, by a clock that the test moves. The sockets are real. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'
import { decode, encode } from '@synod/runtime/protocol'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { WebSocketServer } from 'ws'
import { Bodies } from './bodies.ts'
import { type Client, type ConnectOptions, connect, IndefiniteError, Refused, Unavailable } from './index.ts'
import { transact } from './transaction.ts'

const deadlineMs = 200
/** How far the clock moves at a time, and how much longer than its deadline a call may take. */
const stepMs = 5
const toleranceMs = 20 + 2 * stepMs

beforeEach(() => {
  const toFake = ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] as const
  vi.useFakeTimers({ toFake: [...toFake] })
})
const toClose: { close(): unknown }[] = []
afterEach(() => {
  for (const one of toClose.splice(0)) one.close()
  vi.useRealTimers()
})

async function listening<S extends Server | WebSocketServer>(server: S): Promise<string> {
  toClose.push(server)
  await once(server, 'listening')
  const at = server.address()
  return `http://127.0.0.1:${typeof at === 'object' ? at?.port : 0}`
}

/** A node that takes requests. Without `answer`, it never answers. */
function node(answer?: object): Promise<string> {
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1' })
  server.on('connection', socket =>
    socket.on('message', (data: Buffer) => {
      if (answer === undefined) return
      for (const [number] of decode(data) as [number, unknown][]) socket.send(encode([[number, answer]]))
    }),
  )
  return listening(server)
}

const places = {
  dead: async () => {
    const server = createServer().listen(0, '127.0.0.1')
    const url = await listening(server)
    server.close()
    return url
  },
  'silent from the start': () => listening(createServer(() => {}).listen(0, '127.0.0.1')),
  'silent once connected': () => node(),
  'unknown by name': () => Promise.resolve('http://no-such-node.invalid:8001'),
}

const calls: Readonly<Record<string, (db: Client) => Promise<unknown>>> = {
  get: db => db.get('kv', 'a'),
  scan: db => db.scan('kv', ''),
  put: db => db.put('kv', 'a', 1),
  delete: db => db.delete('kv', 'a'),
  cas: db => db.cas('kv', 'a', 1, 2),
  run: db => db.run([{ op: 'get', keyspace: 'kv', key: 'a' }]),
  'transaction that reads': db => db.transaction(tx => tx.get('kv', 'a')),
  'transaction that writes': db => db.transaction(tx => tx.put('kv', 'a', 1)),
  'transaction that waits for something else': db => db.transaction(() => new Promise(() => {})),
}

interface Ended {
  readonly error: unknown
  readonly afterMs: number
}

/** Moves the clock until the call has failed. */
async function failure(call: Promise<unknown>): Promise<Ended> {
  const began = performance.now()
  let ended: Ended | undefined
  const end = (error: unknown) => {
    ended = { error, afterMs: performance.now() - began }
  }
  call.then(() => end(undefined), end)
  while (ended === undefined) {
    expect(performance.now() - began).toBeLessThan(10 * deadlineMs)
    for (let turn = 0; turn < 5; turn++) await new Promise(resolve => setImmediate(resolve))
    await vi.advanceTimersByTimeAsync(stepMs)
  }
  return ended
}

function open(urls: readonly string[], options: ConnectOptions = {}): Client {
  const db = connect(urls, { deadlineMs, startAt: 0, ...options })
  toClose.unshift(db)
  return db
}

test.each(Object.keys(places) as (keyof typeof places)[])(
  '[CL1] every call ends by its deadline if the node is %s',
  async place => {
    const url = await places[place]()
    const db = open([url])
    const ended = await Promise.all(Object.values(calls).map(call => failure(call(db))))
    for (const { afterMs, error } of ended) {
      expect(afterMs).toBeGreaterThanOrEqual(deadlineMs)
      expect(afterMs).toBeLessThanOrEqual(deadlineMs + toleranceMs)
      expect([Unavailable, IndefiniteError]).toContain((error as Error).constructor)
    }
  },
)

test('[CL1] so does a transaction that meets only conflicts, and its error names the key', async () => {
  const found = { value: null, version: 0 }
  const read = () => Promise.resolve(found)
  const dueAt = performance.now() + deadlineMs
  const committer = {
    commit: () => Promise.reject(new Refused('checkFailed', 0, 'd')),
    claim: async () => {
      await new Promise(resolve => setTimeout(resolve, 10))
      return [found]
    },
    giveUp: () => {},
    leftMs: () => dueAt - performance.now(),
  }
  const clock = { nowMs: () => performance.now(), sleep: () => new Promise<void>(setImmediate) }
  const buys = transact(
    async tx => tx.put('kv', 'seats', (await tx.get('kv', 'seats')) ?? 1),
    read,
    committer,
    new Bodies(clock, deadlineMs, 0),
    dueAt,
  )
  const { error, afterMs } = await failure(buys)
  expect(afterMs).toBeLessThanOrEqual(deadlineMs + toleranceMs)
  expect(error).toBeInstanceOf(Unavailable)
  expect(String(error)).toMatch(
    /aborted after \d+ conflicts \(last key: kv\/seats\); no changes were applied/,
  )
})

test('[CL1] a transaction whose body ends too late commits nothing', async () => {
  const asked: string[] = []
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1' })
  server.on('connection', socket =>
    socket.on('message', (data: Buffer) => {
      for (const [, { type }] of decode(data) as [number, { type: string }][]) asked.push(type)
    }),
  )
  const db = open([await listening(server)])
  const late = db.transaction(async tx => {
    await new Promise(resolve => setTimeout(resolve, 2 * deadlineMs))
    tx.put('kv', 'a', 1)
  })
  expect(String((await failure(late)).error)).toContain(
    'the body of the transaction exceeded its deadline of 200 ms; no changes were applied',
  )
  await failure(db.get('kv', 'a'))
  await failure(db.get('kv', 'a'))
  expect(asked).toEqual(['read', 'read'])
})

test('[CL3] `close` ends a transaction whose body waits for something else', async () => {
  const db = open([await places.dead()])
  const waits = db.transaction(() => new Promise(() => {}))
  db.close()
  await expect(waits).rejects.toThrow('the client was closed; no changes were applied')
})

test('[CL1] a node gets the remaining time, less a little for its answer', async () => {
  const told: number[] = []
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1' })
  server.on('connection', socket =>
    socket.on('message', (data: Buffer) => {
      for (const [, { deadlineMs }] of decode(data) as [number, { deadlineMs: number }][])
        told.push(deadlineMs)
      socket.terminate()
    }),
  )
  await failure(open([await listening(server)]).put('kv', 'a', 1))
  expect(told.length).toBeGreaterThan(1)
  expect(Math.max(...told)).toBeLessThan(deadlineMs)
  expect(told).toEqual([...told].sort((a, b) => b - a))
})

test.each(['dead', 'silent from the start', 'unknown by name'] as const)(
  '[CL2] if the first node is %s, another one is asked at once',
  async place => {
    const good = await node({ type: 'read', status: 'ok', values: [{ value: 1, version: 2 }] })
    const db = open([await places[place](), good])
    expect((await failure(db.get('kv', 'a'))).error).toBeUndefined()
  },
)

test('[CL3] a process ends after `close`, even if its node does not answer the close', async () => {
  vi.useRealTimers()
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1' })
  server.on('connection', (_socket, { socket }) => socket.removeAllListeners('data'))
  const url = await listening(server)
  const script = `const { connect } = await import(${JSON.stringify(import.meta.resolve('./index.ts'))})
    const db = connect(['${url}'], { deadlineMs: 200 })
    await db.get('kv', 'a').catch(error => console.log(error.name))
    db.close()`
  const child = spawn(process.execPath, ['--input-type=module', '--eval', script], { stdio: 'pipe' })
  toClose.push({ close: () => child.kill() })
  const said = child.stdout.toArray()
  expect(await once(child, 'exit')).toEqual([0, null])
  expect(String(await said)).toBe('Unavailable\n')
})

test.each([0, -1, Number.NaN, Number.POSITIVE_INFINITY, '200', 600_001, null])(
  '[CL4] a deadline of %o is refused with an explanation',
  wrong => {
    const say = /deadlineMs is .*: use a number of milliseconds from 1 to 600000/
    expect(() => connect(['http://127.0.0.1:1'], { deadlineMs: wrong as number })).toThrow(say)
  },
)

test('[CL4] so are an invalid URL, token and index', () => {
  for (const url of ['localhost:8001', '127.0.0.1:8001', '8001', '', 'ftp://host', undefined]) {
    expect(() => connect([url as string])).toThrow(
      'not the URL of a node: use the form http://127.0.0.1:8001',
    )
  }
  expect(() => connect('http://127.0.0.1:8001' as never)).toThrow('connect takes an array')
  expect(() => connect([])).toThrow('at least one node')
  expect(() => connect(['http://127.0.0.1:1'], { token: 'from a file\n' })).toThrow('without a newline')
  expect(() => connect(['http://127.0.0.1:1'], { startAt: -1 })).toThrow('startAt is -1')
})

test('[CL5] an error omits the credentials in a URL', async () => {
  const url = await places.dead()
  const { error } = await failure(open([url.replace('//', '//user:p@ss@')]).get('kv', 'a'))
  expect(String(error)).toContain(`(${url}: connect ECONNREFUSED`)
})

test('[CL5] an unreachable node is named with the reason', async () => {
  const url = await places.dead()
  const { error } = await failure(open([url]).put('kv', 'a', 1))
  expect(String(error)).toContain(`no node could be reached in time (${url}: connect ECONNREFUSED`)
  const guarded = new WebSocketServer({ port: 0, host: '127.0.0.1', verifyClient: () => false })
  const refused = await failure(open([await listening(guarded)]).get('kv', 'a'))
  expect(String(refused.error)).toContain('the token is missing or invalid: use connect(urls, { token })')
})
