/** Runs a real HAProxy in front of a node, with the checks from its manual. It must see the node's true state. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { gateway } from '../../cluster/src/node/gateway.fixture.ts'
import { createNodeServer } from '../../cluster/src/node/http/server.ts'
import { ensureServer } from '../server-package.ts'
import { until } from './cluster.fixture.ts'

const checks: Readonly<Record<string, readonly string[]>> = {
  plain: ['option httpchk'],
  path: ['option httpchk /readyz'],
  get: ['option httpchk GET /readyz'],
  head: ['option httpchk HEAD /readyz'],
  asterisk: ['option httpchk', 'http-check send meth OPTIONS uri * ver HTTP/1.1 hdr Host node'],
  recent: [
    'option httpchk',
    'http-check send meth GET uri /readyz ver HTTP/1.1 hdr Host node',
    'http-check expect status 200',
  ],
}

let whyNot: string | undefined
const door = createNodeServer('n1', { admin: 'admin', isShopOpen: true })
const folder = mkdtempSync(join(tmpdir(), 'synod-haproxy-'))
let front = ''
let said = ''
let stop: () => Promise<unknown>
beforeAll(async () => {
  const haproxy = await ensureServer('haproxy')
  const port = await freeBasePort()
  front = `http://127.0.0.1:${port}`
  await door.listen('127.0.0.1', port + 1)
  const { app } = gateway(undefined, undefined, () => whyNot)
  door.serve((request, env) => app.fetch(request, env))
  const file = join(folder, 'haproxy.cfg')
  writeFileSync(file, configuration(port, (door.server.address() as AddressInfo).port))
  const child = spawn(haproxy.path, ['-db', '-f', file], { env: { ...process.env, ...haproxy.env } })
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (data: Buffer) => {
      said += data.toString()
    })
  }
  const ended = new Promise(resolve => child.once('close', resolve))
  stop = () => {
    child.kill()
    return ended
  }
})
afterAll(async () => {
  await stop?.()
  door.server.close()
  door.server.closeAllConnections()
  rmSync(folder, { recursive: true })
})

function configuration(port: number, node: number): string {
  const backends = Object.entries(checks).flatMap(([name, lines]) => [
    `backend ${name}`,
    ...lines.map(line => `  ${line}`),
    `  server n1 127.0.0.1:${node} check inter 100ms rise 1 fall 1`,
  ])
  return [
    'defaults',
    '  mode http',
    '  timeout connect 5s',
    '  timeout client 5s',
    '  timeout server 5s',
    'frontend front',
    `  bind 127.0.0.1:${port}`,
    '  stats enable',
    '  stats uri /stats',
    '  default_backend plain',
    ...backends,
    '',
  ].join('\n')
}

/** By the name of the check: the state that HAProxy sees, and the reason. */
async function states(): Promise<Readonly<Record<string, string>>> {
  const text = await (await fetch(`${front}/stats;csv`)).text()
  const [head = '', ...rows] = text.trim().split('\n')
  const titles = head.replace('# ', '').split(',')
  const at = (title: string) => titles.indexOf(title)
  const servers = rows.map(row => row.split(',')).filter(row => row[at('svname')] === 'n1')
  return Object.fromEntries(
    servers.map(row => [row[0], `${row[at('status')]} ${row[at('check_status')]} ${row[at('check_code')]}`]),
  )
}

const all = (state: RegExp) => async () => {
  const seen = Object.values(await states())
  if (seen.length === Object.keys(checks).length && seen.every(one => state.test(one))) return true
  throw new Error(`${JSON.stringify(await states())} ${said}`)
}

test('every check sees that a node is ready, that it is not, and that it is ready again', async () => {
  await until('up', all(/^UP L7OK 20[04]$/))
  whyNot = 'it lost its data'
  await until('down', all(/^DOWN L7STS 503$/))
  whyNot = undefined
  await until('up again', all(/^UP L7OK 20[04]$/))
  expect((await fetch(`${front}/readyz`)).status).toBe(200)
})
