/** Runs the shipped load balancer configuration in a real nginx, with three servers that respond, fail, or are down. */
import { createServer, type Server } from 'node:http'
import { afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { ensureServer, type ServerProgram } from '../server-package.ts'
import { LoadBalancer } from './nginx.fixture.ts'

/** `break`: reads the whole request, and closes the connection without a response. */
type Behaviour = 'answer' | 'break' | 'away'

let nginx: ServerProgram
let base = 0
let balancer: LoadBalancer | undefined
let nodes: Server[] = []
let requests: string[] = []
beforeAll(async () => {
  nginx = await ensureServer('nginx')
})
beforeEach(async () => {
  requests = []
  base = await freeBasePort()
})
afterEach(async () => {
  await balancer?.stop()
  balancer = undefined
  for (const node of nodes) node.closeAllConnections()
  await Promise.all(nodes.map(node => new Promise(resolve => node.close(resolve))))
  nodes = []
})

async function behind(...behaviours: readonly Behaviour[]): Promise<void> {
  for (const [at, behaviour] of behaviours.entries())
    if (behaviour !== 'away') nodes.push(await listening(at + 1, behaviour))
  balancer = new LoadBalancer(nginx, base)
  await balancer.ready()
  requests = []
}

async function listening(at: number, behaviour: Behaviour): Promise<Server> {
  const node = createServer((request, response) => {
    request.resume().on('end', () => {
      // Requests that only check that nginx runs do not count.
      const isFirst = request.url === '/'
      if (!isFirst) requests.push(`${request.method} ${request.url} n${at}`)
      if (behaviour === 'break' && !isFirst) request.socket.destroy()
      else response.end(`n${at}`)
    })
  })
  await new Promise<void>((resolve, reject) =>
    node.once('error', reject).listen(base + at, '127.0.0.1', resolve),
  )
  return node
}

async function status(method: string, path: string, body?: string): Promise<number> {
  const response = await fetch(`${balancer?.url}${path}`, { method, ...(body === undefined ? {} : { body }) })
  await response.arrayBuffer()
  return response.status
}

test('all nodes are asked', async () => {
  await behind('answer', 'answer', 'answer')
  for (let count = 0; count < 9; count++) expect(await status('GET', `/stock/find/${count}`)).toBe(200)
  expect(new Set(requests.map(one => one.slice(-2)))).toEqual(new Set(['n1', 'n2', 'n3']))
})

test('a GET that broke goes to the next node, until one answers', async () => {
  await behind('break', 'answer', 'break')
  for (let count = 0; count < 6; count++) expect(await status('GET', '/stock/find/1')).toBe(200)
  expect(requests.filter(one => one.endsWith('n2'))).toHaveLength(6)
})

test.each(['POST', 'PUT', 'DELETE'])('a %s that was sent and broke goes to no other node', async method => {
  await behind('break', 'break', 'break')
  expect(await status(method, '/kv/kv/a', method === 'DELETE' ? undefined : '1')).toBe(502)
  expect(requests).toHaveLength(1)
})

test('a POST that was not sent, because a node is away, goes to the next one', async () => {
  await behind('away', 'answer', 'away')
  for (let count = 0; count < 6; count++) expect(await status('POST', '/payment/create_user')).toBe(200)
  expect(requests).toHaveLength(6)
})

test('bodies as large as a node reads are let through, and no larger', async () => {
  await behind('answer', 'answer', 'answer')
  expect(await status('POST', '/tx', 'x'.repeat(1024 ** 2))).toBe(200)
  expect(await status('POST', '/tx', 'x'.repeat(1024 ** 2 + 1))).toBe(413)
  expect(requests).toHaveLength(1)
})
