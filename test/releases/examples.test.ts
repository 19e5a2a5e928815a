/**
 * The examples of the previous release, with the current library. Their own tests compare them with the code in that
 * release's manual. They need none of the upgrade steps in the changelog, so they run unchanged.
 */
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { root } from '../processes/cluster.fixture.ts'
import { installationOf, previousCommit } from './released.ts'

let source: string
let folder: string

beforeAll(async () => {
  source = await installationOf(previousCommit)
  folder = mkdtempSync(join(tmpdir(), 'synod-examples-'))
  cpSync(join(source, 'library/examples'), join(folder, 'library/examples'), { recursive: true })
  // This test ignores `SEEDS`.
  const booking = join(folder, 'library/examples/booking/booking.test.ts')
  writeFileSync(booking, readFileSync(booking, 'utf8').replace('seeds: 300', 'seeds: 10'))
  symlinkSync(join(source, 'docs'), join(folder, 'docs'))
  // The examples find the current code where their own release has it.
  for (const path of [
    'library/src',
    'library/node_modules',
    'library/package.json',
    'cli',
    'cluster',
    'node_modules',
  ])
    symlinkSync(join(root, path), join(folder, path))
})
afterAll(() => rmSync(folder, { recursive: true }))

/** Runs a program in the folder of the examples. Returns its standard output, and throws with all output if it fails. */
async function node(...args: string[]): Promise<string> {
  // With all their seeds, the simulations can exceed their own timeouts on a busy machine.
  const options = { cwd: folder, env: { ...process.env, SEEDS: '3' } }
  try {
    return (await promisify(execFile)(process.execPath, args, options)).stdout
  } catch (error) {
    throw new Error(`${error}${(error as { stdout: string }).stdout}`, { cause: error })
  }
}

test('the examples compile with the current types', async () => {
  // The paths lead through the link, because the compiler treats two paths to one file as unrelated types.
  const { exports } = JSON.parse(readFileSync(join(root, 'library/src/package.json'), 'utf8'))
  const paths = Object.entries<string>(exports).map(([subpath, file]) => [
    join('synod', subpath),
    [`./${join('library/src', file)}`],
  ])
  const settings = {
    extends: join(root, 'tsconfig.json'),
    compilerOptions: { paths: Object.fromEntries(paths) },
    include: ['library/examples/**/*.ts'],
    exclude: ['library/examples/*/web'],
  }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(settings))
  expect(await node(join(root, 'node_modules/typescript/bin/tsc'), '--noEmit')).toBe('')
})

test('the program of the README continues with the data of the release', async () => {
  const buy = (sources: string, seat: string, user: string): Promise<string> =>
    node(join(sources, 'library/examples/seats.ts'), seat, user)
  expect(await buy(source, 'a1', 'ann')).toBe('ann has seat a1\n')
  await expect(buy(folder, 'a1', 'bob')).rejects.toThrow('ann has this seat')
  expect(await buy(folder, 'a2', 'ann')).toBe('ann has seat a2\n')
})

test('the template of `synod new-app` passes its own tests', async () => {
  const output = await node(
    '--test',
    '--test-force-exit',
    '--test-reporter=tap',
    'library/examples/new-app/server.test.ts',
  )
  expect(output).toMatch(/^# pass [1-9]/m)
})

test.each(['agent', 'auction', 'billing', 'booking', 'chat', 'conduit', 'delivery', 'workflows'])(
  'the example %s passes its own tests',
  async example => {
    const options = ['--root', folder, '--maxWorkers', '1', '--testTimeout', '180000', '--no-color']
    const output = await node(
      join(root, 'node_modules/vitest/vitest.mjs'),
      'run',
      ...options,
      `examples/${example}/`,
    )
    expect(output).toMatch(/Tests +\d+ passed \(/)
  },
)
