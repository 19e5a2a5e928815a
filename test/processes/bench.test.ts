import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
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
