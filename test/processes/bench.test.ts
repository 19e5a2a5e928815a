import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { processesWith, root, until } from './cluster.fixture.ts'

test('a bench that is interrupted under load leaves no process and no folder behind', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'synod-interrupted-'))
  const load = join(root, 'bench', 'loads', 'checkout-load.ts')
  const bench = spawn(process.execPath, [join(root, 'bench', 'main.ts'), 'checkout', '--seconds', '1'], {
    cwd: folder,
    env: { ...process.env, TMPDIR: folder },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const ended = once(bench, 'exit')
  onTestFinished(async () => {
    bench.kill()
    await ended
    await rm(folder, { recursive: true })
  })
  await until('the load runs', () => processesWith(load).length > 0)
  expect(processesWith(folder)).not.toEqual([])

  bench.kill('SIGINT')
  expect(await ended).toEqual([130, null])
  await until('all processes are gone', () => [folder, load].flatMap(processesWith).length === 0)
  const left = await readdir(folder, { recursive: true })
  expect(left.filter(name => name.includes('synod-bench'))).toEqual([])
})

test('the table benchmark runs each workload on a restored table, in one process and on three members', async () => {
  const flags = ['--rows', '1000', '--seconds', '1', '--warm-up', '1', '--systems', 'synod', '--json']
  const { stdout } = await promisify(execFile)(process.execPath, [
    join(root, 'bench', 'main.ts'),
    'table',
    ...flags,
  ])
  const { figures } = JSON.parse(stdout).reports[0]
  expect(figures.map(({ ours }: { ours: { rate: number } }) => ours.rate > 0)).toEqual(Array(16).fill(true))
})
