import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { initialMap, locate, valuesIn } from '@synod/actors'
import { StorageError } from '@synod/runtime/host'
import { encode, nodeId } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type BackupFrame, backupFormat } from './format.ts'
import { loadGroupStates } from './group-states.ts'
import { regrouped } from './regrouped.ts'
import { Scratch, temporaryFolder, withScratch } from './scratch.ts'

const mapWith = (groups: number) =>
  initialMap({ nodes: [nodeId('n1')], keyspaces: { kv: { shards: 8, groups, replicas: 1 } } })

async function* backupOf(keys: readonly string[]): AsyncGenerator<BackupFrame> {
  const map = mapWith(2)
  yield { type: 'begin', format: backupFormat, id: 'a', cluster: 'c', madeMs: 0, map }
  for (const group of ['kv.0', 'kv.1']) {
    yield { type: 'group', group, slot: 1, index: 1, timeMs: 0, digest: 0, cut: 1 }
    const rows = keys
      .filter(key => locate(map, 'kv', key)?.group === group)
      .map(key => ['v/', `kv/${key}`, { value: key, version: 1 }])
    while (rows.length > 0) yield { type: 'entries', group, entries: encode(rows.splice(0, 500)) }
  }
  yield { type: 'end', groups: ['kv.0', 'kv.1'] }
}

test.each([1, 3])(
  '[BU38] %i groups get the same rows and positions, in any order and memory',
  async groups => {
    const keys = Array.from({ length: 3_000 }, (_, at) => `key${at}`)
    const map = mapWith(groups)
    const restore = async (order: string[], scratch?: Scratch) => {
      const copies = await loadGroupStates(backupOf(order), scratch && { scratch })
      const restored = await new Scratch().run(regrouped(copies, map, undefined, scratch))
      return restored.map(({ group, position, store }) => {
        const own = keys.filter(key => locate(map, 'kv', key)?.group === group).sort()
        expect([...valuesIn(store, 'kv')]).toEqual(own.map(key => [key, key]))
        expect(store.size).toBe(own.length)
        return position
      })
    }
    const expected = await restore(keys)
    for (const order of [keys.toSorted(), [...keys, 'key7']])
      expect(await withScratch(scratch => restore(order, scratch), { memoryBytes: 0 })).toEqual(expected)
  },
)

function newFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'synod-scratch-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  onTestFinished(() => void vi.unstubAllEnvs())
  return folder
}

test('[BU39] temporary files have no names, and avoid a folder in memory', async () => {
  const folder = newFolder()
  vi.stubEnv('TMPDIR', folder)
  await withScratch(async scratch => {
    await loadGroupStates(backupOf(['a']), { scratch })
    expect(readdirSync(folder)).toEqual([])
  })
  if (process.platform === 'linux') vi.stubEnv('TMPDIR', '/dev/shm')
  expect(temporaryFolder()).not.toBe('/dev/shm')
})

test('[BU39] staged files are private, and are removed after an abort or a full disk', async () => {
  const folder = join(newFolder(), 'restoring')
  const controller = new AbortController()
  const fails = async (message: string, fail: (scratch: Scratch) => Promise<unknown>) => {
    const stage = async (scratch: Scratch) => {
      await loadGroupStates(backupOf(['a']), { scratch })
      for (const path of [folder, scratch.pathOf('kv.0')]) expect(statSync(path).mode & 0o077).toBe(0)
      await fail(scratch)
    }
    await expect(withScratch(stage, { folder, signal: controller.signal })).rejects.toThrow(message)
    expect(existsSync(folder)).toBe(false)
  }
  await fails(`${folder} (the disk is full): each node needs`, scratch =>
    Promise.reject(
      Object.assign(new StorageError('a write failed', { cause: { code: 'SQLITE_FULL' } }), {
        path: scratch.pathOf('kv.0'),
      }),
    ),
  )
  await fails('stopped', scratch => {
    controller.abort(new Error('stopped'))
    return loadGroupStates(backupOf(['a']), { scratch })
  })
})
