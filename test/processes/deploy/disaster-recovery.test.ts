/** From empty machines to production, and back from the bucket: the chart's pods as real processes with TLS. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createConnection, createServer } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { readBackup } from '../../../cluster/src/backup/file.ts'
import { connect } from '../../../library/src/index.ts'
import { addBucket, untilBackedUp } from '../../kubernetes/bucket.fixture.ts'
import { render } from '../../kubernetes/chart.ts'
import { applicationValues, LocalRelease, templateProject } from '../../kubernetes/local-release.fixture.ts'
import { main } from '../cluster.fixture.ts'
import { Wallet } from './wallets.fixture.ts'

const walletModule = join(import.meta.dirname, 'wallets.fixture.ts')
const rows = Array.from({ length: 300 }, (_, n) => ({ id: `t${n}/main`, owner: `Zoë; no. ${n}`, cents: n }))

/** Runs the CLI outside the pods, and returns its output. Rejects if it fails. */
type Cli = (...args: string[]) => Promise<string>

interface Deployment {
  readonly release: LocalRelease
  readonly url: URL
  /** May only read and write the keyspace. */
  readonly token: string
  /** Uses that token. Its folder has `rows.csv`. */
  readonly synod: Cli
  readonly admin: Cli
  loseAllAndRestore(): Promise<void>
}

/** Like `kubectl port-forward`, it gives a pod an address that no node advertises. */
async function forwardPort(target: string): Promise<URL> {
  const url = new URL(target)
  const port = Number(url.port)
  const server = createServer(socket => {
    pipeline(socket, createConnection(port, url.hostname), socket, () => socket.destroy())
  })
  await once(server.listen(0, url.hostname), 'listening')
  onTestFinished(() => void server.close())
  url.port = String((server.address() as AddressInfo).port)
  return url
}

async function deploy(keyspace: string, project?: string): Promise<Deployment> {
  const release = await LocalRelease.create(project)
  const { folder, caFile, secretFile } = release
  const { restore, ...bucket } = await addBucket(release)
  const values = { ...bucket, ...(project && applicationValues), heapMiB: 256 }
  await release.apply(await render(values))
  const url = await forwardPort(release.url('synod-1'))
  const run = async (args: string[], env = {}): Promise<string> => {
    const words = ['--max-old-space-size=256', main, ...args, '--url', url.href, '--ca-file', caFile]
    return (
      await promisify(execFile)(process.execPath, words, { cwd: folder, env: { HOME: folder, ...env } })
    ).stdout
  }
  const admin: Cli = (...args) => run([...args, '--secret-file', secretFile])
  await release.synod('token create prometheus --role metrics --from-file /secrets/metrics')
  const token = (await admin('token', 'create', 'web', '--write', keyspace)).trim()
  const synod: Cli = (...args) => run(args, { SYNOD_TOKEN: token })
  const lines = rows.map(({ id, owner, cents }) => `${id};"${owner}";${cents}\r\n`)
  writeFileSync(join(folder, 'rows.csv'), `\ufeffid;owner;cents\r\n${lines.join('')}`)

  const loseAllAndRestore = async (): Promise<void> => {
    await untilBackedUp(release)
    await release.loseAllMachines()
    await expect(readBackup(restore.url)).rejects.toThrow('is encrypted')
    await release.apply(await render({ ...values, restore }))
    await expect(synod('kv', 'get', 'any', '--keyspace', keyspace)).rejects.toThrow('disabled')
    await admin('token', 'enable', '--all')
  }
  return { release, url, token, synod, admin, loseAllAndRestore }
}

/** The project of `synod new-app`, with wallets. */
function walletProject(): string {
  const project = templateProject()
  const server = join(project, 'server.ts')
  const source = readFileSync(server, 'utf8').replace('[Counter]', '[Counter, Wallet]')
  writeFileSync(server, `import { Wallet } from ${JSON.stringify(walletModule)}\n${source}`)
  return project
}

test('an application is deployed, loaded, corrected, lost and restored', async () => {
  const { release, url, token, synod, loseAllAndRestore } = await deploy('app', walletProject())
  await synod('import', 'rows.csv', '--type', 'wallets', '--module', walletModule)
  expect(await synod('app', 'list')).toMatch(/wallets\s+300\b/)
  expect(await synod('app', 'get', 'wallets', 't7/main')).toContain('Zoë; no. 7')
  const correction = [
    'app',
    'call',
    'wallets',
    't7/main',
    'correct',
    '{"cents":500}',
    '--idempotency-key',
    'ticket-42',
  ]
  expect(await synod(...correction)).toBe('507\n')

  await loseAllAndRestore()

  expect(await synod(...correction)).toBe('507\n')
  expect(await synod('app', 'list')).toMatch(/wallets\s+300\b/)
  expect(await synod('app', 'get', 'wallets', 't7/main')).toMatch(/\breview\b/)
  const client = await connect({
    urls: [url.origin],
    token,
    ca: readFileSync(release.caFile, 'utf8'),
    actors: [Wallet],
  })
  onTestFinished(() => client.close())
  for (const { id, ...state } of rows) {
    const corrected = id === 't7/main' && { cents: 507, ledger: 1 }
    expect((await client.read(Wallet, id, { maxAgeMs: 0 })).state).toEqual({
      ...state,
      isReviewed: false,
      ledger: 0,
      ...corrected,
    })
  }
  await client.get(Wallet, 't7/main').correct({ cents: 1 })
  const { entries } = await client.entries(Wallet, 't7/main', 'ledger')
  expect(entries.map(({ value }) => value)).toEqual([500, 1])
  await untilBackedUp(release)
})

test('a standalone cluster is deployed, loaded, corrected, lost and restored', async () => {
  const { release, synod, admin, loseAllAndRestore } = await deploy('kv')
  await synod('import', 'rows.csv', '--keyspace', 'kv')
  expect(await synod('kv', 'get', 't7/main')).toContain('Zoë; no. 7')
  await synod('kv', 'put', 't7/main', '507')

  await loseAllAndRestore()

  await synod('kv', 'put', 'later', '1')
  const lines = (await admin('export'))
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
  const stored = lines.filter(line => 'key' in line).map(({ key, value }) => [key, value])
  const imported = Object.fromEntries(rows.map(({ id, ...value }) => [id, value]))
  expect(Object.fromEntries(stored)).toEqual({ ...imported, 't7/main': 507, later: 1 })
  await untilBackedUp(release)
})
