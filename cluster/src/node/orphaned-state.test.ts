import {
  copyFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openSqlite } from '@synod/runtime/host'
import { actorId } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { awaitedPeerWithData, checkOrphanedState, openStore } from './orphaned-state.ts'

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

test('[LV12] a single node that loses node.db before its first checkpoint does not start empty', () => {
  const config = withoutStore('n1')
  rmSync(join(config.data, 'state'), { recursive: true })
  writeFileSync(join(config.data, 'node.db-wal'), 'acknowledged writes')
  const check = () => checkOrphanedState(config, false, vi.fn())
  expect(check).toThrow(/deleted or truncated/)
  writeFileSync(join(config.data, 'node.db'), '')
  expect(check).toThrow(/deleted or truncated/)
  rmSync(join(config.data, 'node.db-wal'))
  writeFileSync(join(config.data, 'node.commit'), 'of a store that was never used')
  writeFileSync(join(config.data, 'map.json'), '{"mayBeEmpty":true}')
  expect(check).not.toThrow()
})

test('[LV12] a node with peers warns, and waits for one that has data', () => {
  const config = withoutStore('n1', 'n2', 'n3')
  const log = vi.fn()
  checkOrphanedState(config, false, log)
  const folder = join(config.data, 'state.orphaned-1')
  expect(log).toHaveBeenCalledWith('warn', expect.any(String), { folder })
  const awaited = (remembering: string[], identity?: object) =>
    awaitedPeerWithData(config.data, { remembering, storage: { identity: () => identity } } as never)
  expect(awaited([])).toContain(`keep ${folder}`)
  expect([awaited(['n2']), awaited([], { node: 'restored' })]).toEqual([undefined, undefined])
  rmSync(folder, { recursive: true })
  expect(awaited([])).toBeUndefined()
})

test.each([
  ['no checkpoint', 'left', {}],
  ['another file', 'file', { name: '1', id: 'a', applied: 1 }],
  ['segments', 'state', { generation: 0, applied: 1, segments: 0 }],
])('[LV13, ST42] files that are newer than a node.db with %s are set aside once', async (_, key, value) => {
  const data = mkdtempSync(join(tmpdir(), 'synod-outdated-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const actor = actorId('learner', 'kv.0')
  const start = (...ids: string[]) => {
    openStore(
      { data, node: 'n1', members: ids.map(id => ({ id, host: '127.0.0.1', port: 1 })) },
      () => undefined,
    ).close()
    return globSync('state*/*.db', { cwd: data })
  }
  let store = openSqlite(data)
  store.commit(1, [{ actor, key, value }])
  store.close()
  copyFileSync(store.file, join(data, 'older'))
  store = openSqlite(data)
  store.commit(2, [])
  store.files(actor).create('2')
  await new Promise<void>(done => store.files(actor).write('2', { keys: [], values: [], commit: true }, done))
  store.close()
  // As after a crash before the pointer was saved.
  expect(start('n1')).toEqual(['state/kv.0.2.db'])

  copyFileSync(join(data, 'older'), store.file)
  expect(() => start('n1')).toThrow('put the current node.db back')
  const earlier = Array.from({ length: 10 }, (_, at) => join(data, `state.orphaned-${at + 1}`))
  for (const folder of earlier) mkdirSync(folder)
  expect(() => start('n1', 'n2')).toThrow('the limit of 10 state.orphaned-* folders is reached')
  for (const folder of earlier) rmdirSync(folder)
  for (const _ of [1, 2]) expect(start('n1', 'n2')).toEqual(['state.orphaned-1/kv.0.2.db'])
})

test('the error for a corrupt map.json names the file and a remedy', () => {
  const config = withoutStore('n1')
  writeFileSync(join(config.data, 'map.json'), '{"gro')
  expect(() => checkOrphanedState(config, false, vi.fn())).toThrow(
    /map\.json is not valid JSON.*move only this file away/,
  )
})
