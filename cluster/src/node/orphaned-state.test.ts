import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { awaitedPeerWithData, checkOrphanedState } from './orphaned-state.ts'

function withoutStore(...ids: string[]) {
  const data = mkdtempSync(join(tmpdir(), 'synod-orphaned-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  mkdirSync(join(data, 'state'))
  writeFileSync(join(data, 'state', 'kv.0.1.db'), 'the last copy')
  return { data, node: 'n1', members: ids.map(id => ({ id, host: '127.0.0.1', port: 1 })) }
}

test('[LV12] a single node without node.db starts only from a backup', () => {
  const config = withoutStore('n1')
  expect(() => checkOrphanedState(config, false, vi.fn())).toThrow(
    /node\.db is missing or empty.*nothing was changed/,
  )
  expect(readdirSync(config.data)).toEqual(['state'])
  checkOrphanedState(config, true, vi.fn())
  expect(readdirSync(config.data)).toEqual(['state.orphaned-1'])
})

test('[LV12] a node with peers warns, and waits for one that has data', () => {
  const config = withoutStore('n1', 'n2', 'n3')
  const log = vi.fn()
  checkOrphanedState(config, false, log)
  const folder = join(config.data, 'state.orphaned-1')
  expect(log).toHaveBeenCalledWith('warn', expect.any(String), { folder })
  const awaited = (remembering: string[], identity?: object) =>
    awaitedPeerWithData(config.data, { remembering, storage: { identity: () => identity } } as never)
  expect(awaited([])).toContain(`delete ${folder} to start empty`)
  expect([awaited(['n2']), awaited([], { node: 'restored' })]).toEqual([undefined, undefined])
  rmSync(folder, { recursive: true })
  expect(awaited([])).toBeUndefined()
})
