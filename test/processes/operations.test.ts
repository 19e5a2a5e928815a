/** Runs the commands of the operator guides for a standalone cluster, in their order. */
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { main, root, until } from './cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-operations-'))
writeFileSync(join(folder, 'cluster.yaml'), 'backup: { folder: backups }')
// Commands in this folder mean the cluster on this data.
mkdirSync(join(folder, '.synod'))
/** Data folders on which a cluster runs. */
const running = new Set<string>()
afterAll(async () => {
  for (const data of running) await run('stop', '--data', data)
  rmSync(folder, { recursive: true })
})

const run = (...args: readonly string[]) =>
  promisify(execFile)(process.execPath, [main, ...args], { cwd: folder })

/** The page leaves out that the first cluster runs, and that the others are tried one after the other. */
async function follow(words: readonly string[]): Promise<void> {
  const command = await inThisFolder(words)
  const [verb] = command
  const data = command.includes('--data') ? 'restored' : '.synod'
  if (verb === 'start') {
    const port = String(await freeBasePort())
    running.add(data)
    const config = data === 'restored' ? [] : ['--config', 'cluster.yaml', '--real-backups']
    await run(...command, ...config, '--detach', '--port', port)
    if (data !== 'restored') return
    await run('verify', '--data', data)
    await run('stop', '--data', data)
    running.delete(data)
    rmSync(join(folder, data), { recursive: true })
    return
  }
  const readsFiles = verb === 'verify' || command.includes('--from')
  if (!readsFiles && !running.has(data)) await follow(['start'])
  await run(...command)
  if (verb === 'stop') running.delete(data)
}

/** The backups of the page are in `/backups`, and the wrong orders were deleted at 10:02. */
async function inThisFolder(command: readonly string[]): Promise<readonly string[]> {
  if (!command.includes('/backups')) return command
  let at = ''
  await until('a moment can be restored', async () => {
    const { stdout } = await run('backup', '--list', 'backups', '--json')
    const [{ toMs }] = JSON.parse(stdout) as [{ readonly toMs: number }]
    at = new Date(toMs).toISOString()
    return true
  })
  return command.map(word => ({ '/backups': 'backups', '10:01': at })[word] ?? word)
}

test('the commands of the page do what it says', async () => {
  const page = ['back-up', 'scale', 'recover', 'upgrade']
    .map(name => readFileSync(join(root, 'docs', 'how-to', `${name}.md`), 'utf8'))
    .join('')
  const commands = [...page.matchAll(/^synod (.*?)(?: +#.*)?$/gm)].map(([, line = '']) => line)
  expect(commands).toEqual([
    'backup shop.synod',
    'verify shop.synod',
    'join',
    'drain n2',
    'place orders.0 n1,n3,n4',
    'replace n4',
    'start --restore shop.synod --data restored --nodes 5',
    'backup --list /backups',
    'stop',
    'start --restore /backups --at 10:01 --data restored --config cluster.yaml --real-backups',
    'stop',
    'backup --from .synod/n3 last.synod',
    'verify last.synod',
    'start --restore last.synod --data restored',
    'upgrade --restart',
    'upgrade --confirm',
  ])
  for (const command of commands) await follow(command.split(' '))
})
