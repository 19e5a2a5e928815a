/** The access table on the oldest and newest supported Node, and behind nginx and HAProxy with their defaults. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { ensureNode, nodeVersions } from '../node-versions.ts'
import { ensureServer } from '../server-package.ts'
import { callers, startServers, violations, type Way } from './access/table.fixture.ts'
import { until } from './cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-access-'))
const running: ChildProcess[] = []
afterAll(async () => {
  await Promise.all(running.map(child => (child.kill() ? once(child, 'exit') : undefined)))
  rmSync(folder, { recursive: true })
})

const versions = [nodeVersions.oldest, process.versions.node, nodeVersions.newest]
/** Of the first server of `startServers`. */
const ports = new Map<string, Readonly<Record<Way, number>>>()
const servers = [0, 1, 2, 3, 4, 5, 6]

beforeAll(async () => {
  // One at a time, because apt locks its lists.
  const [nginx, haproxy] = [await ensureServer('nginx'), await ensureServer('haproxy')]
  for (const version of versions) {
    const straight = await freeBasePort()
    const execPath = version === process.versions.node ? process.execPath : await ensureNode(version)
    running.push(await startServers(straight, execPath))
    const way = { straight, nginx: await freeBasePort(), haproxy: await freeBasePort() }
    ports.set(version, way)
  }
  const each = (way: Way, line: (from: number, to: number) => string) =>
    [...ports.values()].flatMap(own => servers.map(at => line(own[way] + at, own.straight + at))).join('\n')
  const run = (program: typeof nginx, name: string, text: string, ...args: string[]) => {
    writeFileSync(join(folder, name), text)
    const env = { ...process.env, ...program.env }
    running.push(spawn(program.path, args, { cwd: folder, env, stdio: ['ignore', 'ignore', 'inherit'] }))
  }
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    kind => `${kind}_temp_path ${kind};`,
  )
  const hosts = each(
    'nginx',
    (from, to) => `server { listen 127.0.0.1:${from}; location / { proxy_pass http://127.0.0.1:${to}; } }`,
  )
  const http = `http { access_log off; ${temporary.join(' ')}\n${hosts} }`
  run(
    nginx,
    'nginx.conf',
    `pid pid; events {} ${http}`,
    '-p',
    folder,
    '-c',
    'nginx.conf',
    '-e',
    'stderr',
    '-g',
    'daemon off;',
  )
  const sections = each(
    'haproxy',
    (from, to) => `listen p${from}\n  bind 127.0.0.1:${from}\n  server one 127.0.0.1:${to}`,
  )
  const defaults = 'defaults\n  mode http\n  timeout connect 5s\n  timeout client 9s\n  timeout server 9s'
  run(haproxy, 'haproxy.cfg', `${defaults}\n${sections}\n`, '-db', '-f', 'haproxy.cfg')
  const all = [...ports.values()].flatMap(own => servers.flatMap(at => [own.nginx + at, own.haproxy + at]))
  await until('the proxies listen', async () => (await Promise.all(all.map(isOpen))).every(Boolean))
})

function isOpen(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy() !== undefined))
    socket.once('error', () => resolve(false))
  })
}

describe.each(versions)('[ND8] Node %s', version => {
  test.each(Object.entries(callers))('%s', async (_who, caller) => {
    const base = ports.get(version)?.[caller.way ?? 'straight'] ?? 0
    expect(await violations(base, caller)).toEqual([])
  })
})
