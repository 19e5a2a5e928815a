/** Follows the operator guides for an application: deploys their server on three processes, and runs their commands. */

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { createKeyPair } from '../../cluster/src/backup/keys.fixture.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { main, root, until } from './cluster.fixture.ts'
import { linkLibrary } from './library-link.fixture.ts'
import { startMinio } from './minio.fixture.ts'
import { writeFiles } from './recipe.fixture.ts'

const founders = [1, 2, 3]
const servers = new Map<number, ChildProcess>()
let folder: string
let basePort: number
const { identity, recipient } = await createKeyPair()

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-operator-guides-'))
  basePort = await freeBasePort()
  linkLibrary(folder)
  writeFiles(folder, {
    'package.json': '{ "type": "module" }',
    'n1/accounts.csv': block('import-and-export', 'id,credit'),
  })
  await follow('deploy', 'openssl rand')
})
afterEach(async () => {
  await stop([...servers.keys()], 'SIGKILL')
  rmSync(folder, { recursive: true })
})

/** Returns the first code block of a guide that contains `text`. Each machine becomes a port on loopback. */
function block(guide: string, text: string): string {
  const page = readFileSync(join(root, 'docs/how-to', `${guide}.md`), 'utf8')
  const found = page.match(/(?<=^```\w+\n).*?(?=^```)/gms)?.find(code => code.includes(text))
  return (found ?? expect.unreachable(`${guide}.md has no example with ${text}`))
    .replace(/10\.0\.0\.(\d):3000/g, (_, machine) => `127.0.0.1:${basePort + Number(machine)}`)
    .replaceAll('age1…', recipient)
    .replaceAll('IP:10.0.0.1', 'IP:127.0.0.1')
    .replaceAll('--url 3000/', `--url ${basePort + 1}/`)
}

const home = (machine: number) => join(folder, `n${machine}`)
const environment = () => ({ ...process.env, PATH: `${dirname(process.execPath)}:${process.env.PATH}` })

/** Runs commands on the first machine, and returns their output. */
async function shell(commands: string): Promise<string> {
  const script = commands.replaceAll('npx synod', `node ${main}`)
  return (await promisify(execFile)('sh', ['-ec', script], { cwd: home(1), env: environment() })).stdout
}

const follow = (guide: string, text: string) => shell(block(guide, text))
const synod = (command: string) => shell(`npx synod ${command} --url ${basePort + 1}/_synod`)
const get = (machine: number, path = '/') => fetch(`http://127.0.0.1:${basePort + machine}${path}`)
const balanceOn = async (machine: number) => Number(await (await get(machine)).text())

/** Starts the server of the deployment guide. `joining` replaces its call of `join`. */
function launch(machine: number, joining = '$&', script = block('deploy', 'SYNOD_OPTIONS')): void {
  writeFiles(home(machine), {
    'identity.txt': identity,
    'accounts.ts': block('../tutorial/first-actor', '// accounts.ts'),
    'service.ts': block('deploy', '// service.ts')
      .replace('const options = {', '$& deadlineMs: 60_000,')
      .replace('const app = await join(options)', joining),
  })
  const server = spawn('sh', ['-c', script.replace('"name": "n1"', `"name": "n${machine}"`)], {
    cwd: home(machine),
    env: { ...environment(), HOST: '127.0.0.1', PORT: String(basePort + machine) },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  servers.set(machine, server)
}

const distribute = (files: string) => shell(`for n in 2 3 4; do mkdir -p ../n$n; cp ${files} ../n$n; done`)

async function start(machines: readonly number[], joining?: string): Promise<void> {
  await distribute('secret')
  for (const machine of machines) launch(machine, joining)
  for (const machine of machines)
    await until(`n${machine} is ready`, async () => (await get(machine, '/_synod/readyz')).ok)
}

async function stop(machines: readonly number[], signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  await Promise.all(
    machines.map(async machine => {
      const server = servers.get(machine)
      if (server?.kill(signal)) await once(server, 'exit')
    }),
  )
}

async function startBucket(): Promise<void> {
  const minio = await startMinio()
  onTestFinished(() => minio.stop())
  await minio.client.createBucket({ Bucket: 'backups' })
}

async function loseDisks(machines: readonly number[]): Promise<void> {
  await stop(machines)
  for (const machine of machines) rmSync(join(home(machine), 'data'), { recursive: true })
}

test('an application is deployed, monitored, filled, scaled, and recovered from one member', async () => {
  await start(founders, block('monitoring', 'logger:'))
  expect(await follow('deploy', 'npx synod status')).toContain('n3')
  await follow('monitoring', 'synod events')
  await follow('monitoring', '--role metrics')
  expect(await follow('secure', 'token create')).toContain('web')
  await follow('recover', 'synod app call')
  await follow('import-and-export', 'npx synod import')
  await follow('import-and-export', 'npx synod export')
  expect(await shell('cat app.ndjson')).toContain('"credit":25')
  await follow('back-up', 'before.synod')
  await follow('upgrade', 'upgrade --url')
  await follow('upgrade', '--confirm --url')

  await start([4], block('scale', "name: 'n4'"))
  expect(await balanceOn(4)).toBe(5)
  await follow('scale', 'npx synod drain')

  await stop([...founders, 4])
  await follow('recover', '--from data')
  expect(await shell('npx synod export last.synod')).toContain('"credit":5')
})

test('an application is restored from its bucket, to the latest point and to an earlier one', async () => {
  await startBucket()
  await start(founders, block('back-up', 'join('))
  await synod('token create web --write app')
  await follow('recover', 'synod app call')
  const untilStored = (credit: number) =>
    until(`the bucket has a credit of ${credit}`, async () =>
      (await shell('npx synod export s3://backups/my-app --identity identity.txt')).includes(
        `"credit":${credit}`,
      ),
    )
  await untilStored(5)
  await follow('back-up', '--list')

  await loseDisks(founders)
  await start(founders, block('recover', 'restore: bucket, backup'))
  expect(await balanceOn(2)).toBe(5)
  expect(await follow('recover', 'token enable')).toContain('web')

  await synod(`app call accounts ann add '{"amount":1}'`)
  await untilStored(6)
  // The time of a restore point is rounded up to a second, so the stored point can still be in the future.
  const pointMs = Math.ceil(Date.now() / 1_000) * 1_000
  await until('the second of that point is over', () => Date.now() > pointMs)
  const beforeMistake = new Date(pointMs).toISOString()
  await synod(`app call accounts ann add '{"amount":1}'`)
  await untilStored(7)
  await loseDisks(founders)
  await start(founders, block('recover', ' at: ').replace(/at: '.*?'/, `at: '${beforeMistake}'`))
  expect(await balanceOn(3)).toBe(6)
})

test('a single process keeps its data in a bucket', async () => {
  await startBucket()
  const startAlone = () =>
    launch(1, block('deploy', 'handover'), 'SYNOD_SECRET_FILE=secret exec node service.ts')
  startAlone()
  await expect.poll(() => balanceOn(1)).toBe(0)
  await synod(`app call accounts ann add '{"amount":5}' --secret-file secret`)
  await loseDisks([1])
  startAlone()
  await expect.poll(() => balanceOn(1)).toBe(5)
})

test('the members connect with the certificates of the guide', async () => {
  await follow('secure', 'openssl req')
  await distribute('secret ca.crt node.crt node.key')
  for (const machine of founders) launch(machine, block('secure', 'certFile'))
  await expect.poll(() => follow('secure', '--ca-file')).toContain('n3')
  await expect.poll(() => balanceOn(2)).toBe(0)
})
