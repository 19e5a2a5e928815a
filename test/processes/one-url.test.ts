/** Commands, the dashboard and clients through a load balancer, where the nodes' names do not resolve. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { httpBalancer, tcpBalancer } from '../../cli/src/admin-client/balancer.fixture.ts'
import { connect } from '../../cluster/src/client/index.ts'
import { temporaryFolder, writeTlsFiles } from '../../cluster/src/config/tls.fixture.ts'
import { trustCaFile } from '../../cluster/src/config/tls-client.ts'
import { createCa, issueCertificate } from '../../cluster/src/launcher/certificates.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { topUp, Wallet } from '../../library/src/hosts/connect/wallets.fixture.ts'
import { connect as connectApp } from '../../library/src/index.ts'
import { officeToday, secret } from '../releases/offices.ts'
import { main, until } from './cluster.fixture.ts'
import {
  allReady,
  commandsAt,
  expectAllNodes,
  hiddenAddresses,
  inside,
  outside,
  startHidden,
} from './one-url.fixture.ts'

function start(args: readonly string[], env: Readonly<Record<string, string>>, signal: NodeJS.Signals): void {
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const ended = once(child, 'exit')
  onTestFinished(async () => {
    child.kill(signal)
    await ended
  })
}

const inspections = [
  'nodes',
  'groups',
  'shards',
  'actors',
  'txns',
  'events',
  'traces',
  'upgrade',
  'log directory --node n3',
  'inspect n2/session/main',
  'verify --wait 60',
]

test('a TLS cluster is operated through a TCP load balancer, also after a node has died', async () => {
  const ca = await createCa()
  const { cert, key } = await issueCertificate(ca, ['127.0.0.1', 'node.synod.invalid'])
  const tls = writeTlsFiles({ cert, key, ca: ca.cert })
  trustCaFile(tls.caFile)
  onTestFinished(() => trustCaFile(undefined))
  const { nodes, base, ports, secretFile } = await startHidden({ config: { tls } })
  const url = (await tcpBalancer(ports)).replace('http:', 'https:')
  const credentials = [
    '--secret-file',
    secretFile,
    '--ca-file',
    tls.caFile,
    '--tls-server-name',
    'node.synod.invalid',
  ]
  const run = commandsAt('--url', url, ...credentials)
  await expectAllNodes(run)
  const changes = [
    'order demo',
    'tx [{"op":"put","keyspace":"kv","key":"a","value":1}]',
    'keyspace add carts --groups kv',
    'lead kv.0 n2',
  ]
  const downloads = [
    `backup ${nodes.folder}/a.synod`,
    `export --output ${nodes.folder}/a.ndjson`,
    `record ${nodes.folder}/a.rec`,
  ]
  for (const line of [...changes, ...inspections, ...downloads, 'balance'])
    expect(await run(line), line).not.toContain('ENOTFOUND')

  const create = async (options: string): Promise<string> =>
    JSON.parse(await run(`token create ${options} --json`)).token
  const token = await create('web --write kv')
  await commandsAt('--url', url, '--ca-file', tls.caFile, '--token', token)('kv put b 2')
  const client = connect([url], { token, ca: ca.cert })
  onTestFinished(() => client.close())
  await client.put('kv', 'c', 'from the client')

  start(
    [
      main,
      'dashboard',
      '--nodes',
      url,
      '--port',
      `${base}`,
      '--data',
      join(nodes.folder, 'dashboard'),
      ...credentials,
    ],
    outside,
    'SIGTERM',
  )
  const dashboard = `http://127.0.0.1:${base}`
  const viewer = await create('monitor --role viewer')
  await until('the dashboard sees all nodes', async () => {
    const response = await fetch(`${dashboard}/api/views/overview`, {
      headers: { Authorization: `Bearer ${viewer}` },
    })
    return (await response.text()).match(/"state":"ready"/g)?.length === 3
  })
  const viaDashboard = commandsAt('--url', dashboard, '--token', viewer)
  expect(await viaDashboard('kv get c')).toContain('from the client')
  await viaDashboard('inspect n3/session/main')

  await nodes.stop('n1', 'SIGKILL')
  expect(await run('status')).toMatch(/n[23] cannot connect to n1/)
  // A load balancer's health check would remove n1.
  const remaining = (await tcpBalancer(ports.slice(1))).replace('http:', 'https:')
  nodes.configure('n4', {
    later: { n4: `node.synod.invalid:${base + 4}` },
    listen: `127.0.0.1:${base + 4}`,
    access: { requireToken: true },
  })
  nodes.start('n4', inside)
  expect(await commandsAt('--url', remaining, ...credentials)('replace n1 n4')).toContain(
    'n4 has replaced n1',
  )
})

test('an application is operated through a round-robin proxy with a path prefix', async () => {
  const { ports, members } = await hiddenAddresses()
  const folder = temporaryFolder()
  for (const name of Object.keys(members)) {
    const settings = { name, members, secret, data: join(folder, name), deadlineMs: 120_000 }
    start([officeToday, JSON.stringify(settings)], inside, 'SIGKILL')
  }
  const origins = ports.map(port => `http://127.0.0.1:${port}`)
  await allReady(origins.map(origin => `${origin}/_synod`))
  const token = adminToken(secret)
  const TopUp = topUp(async () => 'charged')
  const app = await connectApp({
    urls: [await tcpBalancer(ports)],
    token,
    actors: [Wallet],
    runs: [TopUp],
    deadlineMs: 120_000,
  })
  onTestFinished(() => app.close())
  expect(await app.run(TopUp, 'order-1', {})).toMatchObject({ credit: 1 })

  const run = commandsAt('--url', `${await httpBalancer(origins)}/_synod`, '--token', token)
  await expectAllNodes(run)
  const sagas = ['saga list', 'saga queues', `saga status ${TopUp.type} order-1`]
  for (const line of [
    ...inspections,
    ...sagas,
    `backup ${folder}/a.synod`,
    `export --output ${folder}/a.ndjson`,
    'token create web --write app',
    'app list',
  ])
    expect(await run(line), line).not.toContain('ENOTFOUND')
})
