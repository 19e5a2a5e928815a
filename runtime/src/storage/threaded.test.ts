import { cpSync, readFileSync, rmSync } from 'node:fs'
import { afterEach, expect, test, vi } from 'vitest'
import { actorId } from '../address.ts'
import { tryLockFolder } from './folder-lock.ts'
import { changeRow, cleanUp, later, newFolder } from './sqlite/sqlite.fixture.ts'
import { openSqlite } from './sqlite/sqlite.ts'
import { describeStorage } from './storage.contract.ts'
import { type CommitResult, StorageError } from './storage.ts'
import { startThread, ThreadEnded } from './thread.ts'
import { type DiskStorage, openThreaded } from './threaded.ts'

afterEach(cleanUp)

describeStorage('a commit thread', () => {
  const folder = newFolder()
  let store = openThreaded(folder)
  later(() => store.close())
  const reopen = () => {
    store.close()
    store = openThreaded(folder)
    return store
  }
  return {
    store,
    crash: reopen,
    failNextCommit: () => store.limitBytes(100_000),
    flipBit(actor, key) {
      store.close()
      changeRow(store.file, actor, key)
      return reopen()
    },
  }
})

const actor = actorId('a', 'x')

function opened(folder = newFolder(), options = {}): DiskStorage {
  const store = openThreaded(folder, options)
  later(() => store.close())
  return store
}

function begin(store: DiskStorage, value: unknown): CommitResult[] {
  const results: CommitResult[] = []
  store.beginCommit?.(store.turn() + 1, [{ actor, key: 'k', value }], undefined, result =>
    results.push(result),
  )
  return results
}

test.each([{}, { turnBytes: 0 }])(
  '[ST70] the turn advances only when its commit has ended (%j)',
  async limits => {
    const store = opened(newFolder(), { limits })
    const results = begin(store, 1)
    expect([results, store.turn()]).toEqual([[], 0])
    expect(() => begin(store, 2)).toThrow('another commit runs')
    await expect.poll(() => results).toEqual([{ tookMs: expect.any(Number) }])
    expect([store.turn(), store.rows(actor).get('k')]).toEqual([1, 1])
  },
)

test('[ST70] a read and a close wait for the running commit', () => {
  const folder = newFolder()
  const store = opened(folder)
  const first = begin(store, 1)
  expect([store.rows(actor).get('k'), first.length, store.turn()]).toEqual([1, 1, 1])
  begin(store, 2)
  store.close()
  expect(() => store.rows(actor).get('k')).toThrow('the store is closed')
  const reopened = openSqlite(folder)
  later(() => reopened.close())
  expect(reopened.rows(actor).get('k')).toBe(2)
})

test('[ST70, ST8] a failed commit reports its error, and does not advance the turn', async () => {
  const store = opened()
  store.limitBytes(100_000)
  const results = begin(store, 'x'.repeat(1_000_000))
  await expect.poll(() => results).toEqual([{ error: expect.any(StorageError) }])
  expect(store.turn()).toBe(0)
})

test('[ST70] a walk crosses pages', () => {
  const store = opened()
  const rows = Array.from(
    { length: 2_500 },
    (_, at) => [String(at).padStart(4, '0'), Buffer.alloc(at)] as const,
  )
  store.commit(
    1,
    rows.map(([key, value]) => ({ actor, key, value })),
  )
  expect([...store.rows(actor).entries()].map(([key, value]) => [key, (value as Buffer).length])).toEqual(
    rows.map(([key, value]) => [key, value.length]),
  )
})

test('[ST22] the store shares the lock of its folder with the thread that opened it', () => {
  const folder = newFolder()
  opened(folder).close()
  const unlock = tryLockFolder(folder)
  later(() => unlock?.())
  expect([unlock, opened(folder).turn()]).toEqual([expect.any(Function), 0])
  expect(() => openThreaded(folder)).toThrow('in use by another process')
})

test('[ST53] a deleted log fails the next commit', async () => {
  const store = opened()
  store.commit(1, [{ actor, key: 'k', value: 1 }])
  rmSync(`${store.file}-wal`)
  const results = begin(store, 2)
  await vi.waitFor(() => expect(results).toHaveLength(1))
  expect(results).toMatchObject([
    { error: { message: expect.stringContaining('was deleted, moved or replaced') } },
  ])
})

test('[ST71] every request fails when the thread exits', async () => {
  const thread = startThread<unknown, unknown>('commit')
  const ends: unknown[] = []
  thread?.acquire()
  if (thread) thread.onEnd = end => ends.push(end)
  // This is no request, so the thread's handler throws.
  thread?.send(null, [], response => ends.push(response))
  await expect.poll(() => ends).toEqual([expect.any(ThreadEnded), expect.any(ThreadEnded)])
  expect(thread?.call(['actors'])).toBeInstanceOf(ThreadEnded)
})

test('[PG5] a purge leaves no deleted row in the files, and a crash after it loses nothing', async () => {
  const [folder, crashed] = [newFolder(), newFolder()]
  const store = opened(folder)
  const hasMarker = () => ['', '-wal'].some(suffix => readFileSync(store.file + suffix).includes('globex'))
  store.commit(1, [{ actor, key: 'k', value: 'globex'.repeat(5_000) }])
  await store.purge()
  store.commit(2, [{ actor, key: 'k', value: 'kept' }])
  expect(hasMarker()).toBe(true)
  expect(await store.purge()).toBe(true)
  expect(hasMarker()).toBe(false)
  cpSync(folder, crashed, { recursive: true })
  const copy = opened(crashed)
  expect([copy.rows(actor).get('k'), copy.hole(), copy.warning]).toEqual(['kept', undefined, undefined])
})
