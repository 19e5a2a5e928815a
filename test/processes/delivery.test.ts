/** The example `delivery`: three processes behind nginx, killed in turn while customers order and the payments fail. */

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { ensureServer } from '../server-package.ts'
import { root, until } from './cluster.fixture.ts'
import { linkLibrary } from './library-link.fixture.ts'
import { LoadBalancer } from './nginx.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-delivery-'))
const running = new Map<string, ChildProcess>()
const names = ['n1', 'n2', 'n3']
let base = 0
let door: LoadBalancer
const url = (at: number) => `http://127.0.0.1:${base + at}`

beforeAll(async () => {
  base = await freeBasePort()
  cpSync(join(root, 'library', 'examples', 'delivery'), folder, { recursive: true })
  const payments = join(folder, 'payments.ts')
  writeFileSync(payments, readFileSync(payments, 'utf8').replace('3009', `${base + 4}`))
  linkLibrary(folder)
  launch('payments', ['payments.ts'])
  for (const name of names) launch(name, ['server.ts'])
  door = new LoadBalancer(await ensureServer('nginx'), base, 'library/examples/delivery/nginx.conf')
  await door.ready()
  await until('all take part', async () => (await Promise.all([1, 2, 3].map(isReady))).every(Boolean))
})
afterAll(async () => {
  await door?.stop()
  for (const child of running.values()) child.kill('SIGKILL')
  rmSync(folder, { recursive: true })
})

function launch(name: string, args: readonly string[]): void {
  const portOf = (member: string) => base + 1 + names.indexOf(member)
  const members = Object.fromEntries(names.map(member => [member, `127.0.0.1:${portOf(member)}`]))
  const options = JSON.stringify({ name, members, data: `data/${name}`, secret: 'the secret of this test' })
  const env = { ...process.env, PORT: `${portOf(name)}`, PAYMENTS_URL: url(4), SYNOD_OPTIONS: options }
  running.set(
    name,
    spawn(process.execPath, args, { cwd: folder, env, stdio: ['ignore', 'ignore', 'inherit'] }),
  )
}

const isReady = (at: number) =>
  fetch(`${url(at)}/_synod/readyz`).then(
    ({ ok }) => ok,
    () => false,
  )

async function kill(name: string): Promise<void> {
  const child = running.get(name) as ChildProcess
  child.kill('SIGKILL')
  await once(child, 'exit')
}

/** Like the page: if no process has answered, it sends the same request again. */
async function put(path: string, body: object = {}): Promise<Response> {
  for (;;) {
    const order = { method: 'PUT', body: JSON.stringify(body) }
    const answer = await fetch(`${door.url}/${path}`, order).catch(() => undefined)
    if (answer !== undefined && answer.status < 500) return answer
    await sleep(200)
  }
}

interface Found {
  readonly key: string
  readonly state: { readonly order: string; readonly status: string }
}

/** The present states, as a page gets them first. */
async function all(type: string): Promise<readonly Found[]> {
  const page = new AbortController()
  const { body } = await fetch(`${door.url}/live`, { signal: page.signal })
  let text = ''
  for await (const part of (body as ReadableStream<Uint8Array>).pipeThrough(new TextDecoderStream())) {
    text += part
    const [, data] = new RegExp(`event: ${type}\ndata: (.*)\n\n`).exec(text) ?? []
    if (data === undefined) continue
    page.abort()
    return JSON.parse(data).actors
  }
  return expect.unreachable('the page ended')
}

test.each(['before', 'after'])('a stop just %s the member is ready is no error', async when => {
  const stop = "process.emit('SIGTERM')"
  const ready = when === 'before' ? `${stop}; $&` : `$&; ${stop}`
  const source = readFileSync(join(folder, 'server.ts'), 'utf8')
  writeFileSync(join(folder, 'stopped.ts'), source.replace('await app.ready', ready))
  const env = { ...process.env, PORT: '0', HOST: '127.0.0.1', PAYMENTS_URL: url(4) }
  const { stderr } = await promisify(execFile)(process.execPath, ['stopped.ts'], { cwd: folder, env })
  expect(stderr).not.toContain('Unavailable')
})

test('a path that is no text is refused', async () => {
  expect((await fetch(`${url(1)}/orders/%`, { method: 'PUT' })).status).toBe(400)
})

test('no order is lost, none is placed or paid twice, and nothing stays reserved', async () => {
  const numbers = Array.from({ length: 36 }, (_, at) => at)
  await Promise.all(numbers.flatMap(at => [put(`packets/soup/${at}`), put(`couriers/c${at}`)]))
  const order = (at: number) =>
    put(`orders/o${at}`, { customer: at % 5 === 0 ? 'broke' : 'kim', dish: 'soup' })
  const ends: Promise<Response>[] = []
  for (const [at, name] of names.entries()) {
    const begun = numbers.filter(number => number % names.length === at).map(order)
    ends.push(...begun)
    // The others are in progress.
    await Promise.race(begun)
    await kill(name)
    launch(name, ['server.ts'])
    await until(`${name} is back`, () => isReady(at + 1))
  }
  const answers = await Promise.all(ends)
  const placed = answers.filter(({ status }) => status === 201).map(({ url }) => url.replace(/.*\//, ''))
  expect(placed.length).toBeGreaterThan(10)
  const held = async (type: string) =>
    (await all(type)).map(({ state }) => state.order).filter(order => order !== '')
  // The money for the others goes back a little later.
  await until('a packet, a courier and a payment belong to each placed order, and to no other', async () => {
    const orders = (await all('orders')).filter(({ state }) => state.status !== 'not placed')
    const paid = (await (await fetch(`${url(4)}/charges`)).json()) as readonly [string][]
    const found = {
      orders: orders.map(({ key, state }) => `${key} ${state.status}`).sort(),
      packets: (await held('packets')).sort(),
      couriers: (await held('couriers')).sort(),
      paid: paid.map(([key]) => key).sort(),
    }
    expect(found).toEqual({
      orders: placed.map(order => `${order} placed`).sort(),
      packets: placed.sort(),
      couriers: placed.sort(),
      paid: placed.map(order => `placings/${order}/card`).sort(),
    })
    return true
  })
})
