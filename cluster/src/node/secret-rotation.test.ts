import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { LinkStatus } from '@synod/runtime/host'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { SecretRotation } from './secret-rotation.ts'

let data: string
const log = vi.fn()
beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), 'synod-rotation-'))
  log.mockClear()
})
afterEach(() => rmSync(data, { recursive: true }))

const rejected = { state: 'down', lastCloseCause: 'badSecret' }

function run(secret: string, acceptedSecret?: string, link = { state: 'connected' }) {
  const links = [{ peer: 'n2', ...link } as LinkStatus]
  const rotation = new SecretRotation({ node: 'n1', data, secret, acceptedSecret }, () => links, log)
  rotation.stop()
  rotation.status()
  return rotation.status()
}

test('[ND40] the step survives restarts, an abandoned rotation and a second one', () => {
  const starts = ['a', 'ab', 'ab', 'ba', 'ab', 'a', 'ab', 'ba', 'b', 'bb', 'bc', 'cb', 'c']
  const steps = starts.map(([secret = '', accepted]) => run(secret, accepted).step)
  expect(steps).toEqual([0, 1, 1, 2, 1, 0, 1, 2, 3, 3, 1, 2, 3])
})

test('[ND40] a skipped step is named once, and leaves the record unchanged', () => {
  run('a')
  expect(run('b', 'a', rejected).problems).toEqual([expect.stringContaining('complete step 1')])
  expect(log).toHaveBeenCalledOnce()
  expect(run('a', 'b', rejected).problems).toEqual([expect.stringContaining('complete step 2')])
  expect(run('b', undefined, rejected).problems).toEqual([expect.stringContaining('before step 3')])
  expect(run('a', 'b')).toEqual({ step: 1, rotatedAtMs: null, problems: [] })
})

test('[ND40] a missing or corrupt record makes the step unknown', () => {
  expect(run('a', 'b').step).toBeNull()
  writeFileSync(join(data, 'rotation.json'), '{')
  expect(run('a', 'b').step).toBeNull()
  expect(log).toHaveBeenCalledExactlyOnceWith(
    'warn',
    expect.stringContaining('cannot read'),
    expect.anything(),
  )
})
