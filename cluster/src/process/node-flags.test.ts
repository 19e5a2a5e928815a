import { spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { heapFlags, nodeFlags } from './node-flags.ts'

const fixture = fileURLToPath(new URL('./node-flags.fixture.ts', import.meta.url))

/** The output of the fixture, and whether it came from the process that was spawned. */
async function heapOf(flags: readonly string[], ...args: readonly string[]) {
  const child = spawn(process.execPath, [...flags, fixture, ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let out = ''
  child.stdout.on('data', (data: Buffer) => {
    out += data.toString()
  })
  await new Promise(resolve => child.once('close', resolve))
  const { pid, limitBytes } = JSON.parse(out) as { readonly pid: number; readonly limitBytes: number }
  return { samePid: pid === child.pid, limitBytes }
}

test('a node that was started without the flags gets them anyway, in the same process', async () => {
  const launched = await heapOf(nodeFlags)
  expect(await heapOf([])).not.toEqual(launched)
  expect(await heapOf([], 'as a node')).toEqual(launched)
})

test("the user's own choice stays", async () => {
  const chosen = ['--max_semi_space_size=8']
  expect(await heapOf(chosen, 'as a node')).toEqual(await heapOf(chosen))
  expect(await heapOf(chosen)).not.toEqual(await heapOf(nodeFlags))
})

test('nodes on a small machine get heaps that fit together, unless their user chose otherwise', () => {
  const gb = 2 ** 30
  const small = { memoryBytes: 4 * gb, defaultBytes: 2 * gb, chosen: '' }
  expect(heapFlags(3, small)).toEqual(['--max-old-space-size=1024'])
  expect(heapFlags(1, small)).toEqual([])
  expect(heapFlags(3, { ...small, memoryBytes: 16 * gb })).toEqual([])
  expect(heapFlags(3, { ...small, chosen: '--max-old-space-size=300' })).toEqual([])
})
