/** Reads of more rows than fit into the heap, whose limit is 8 MiB here. A page then has at most 2 MiB. */

import { toText } from '@synod/runtime/protocol'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { maxSnapshotBytes, snapshotLimits } from '../groups/range.ts'
import { remoteServer } from '../groups/remote/server.ts'
import { rowKey } from '../model/actors/keys.ts'
import { ChangeStream } from '../replica/change-stream.ts'
import { maxPageBytes, readBytesOf } from '../replica/seek.ts'
import { Store } from '../store/store.ts'
import { Snapshot } from '../watch/snapshot.ts'
import { Account, accountWith, deploy, numbered, open } from './deployments.fixture.ts'
import { Selection } from './selection.ts'

vi.mock(import('@synod/cluster/node/capacity/heap-limit.ts'), async original => ({
  ...(await original()),
  oldLimitBytes: () => 8 << 20,
}))

afterEach(() => void vi.restoreAllMocks())

/** Twenty fill a page. */
const note = 'x'.repeat(100_000)
const rowBytes = readBytesOf(note)

test('[OQ70] a row counts as its share of the heap', () => {
  const objects = Array.from({ length: 1_000 }, () => ({ a: 1 }))
  expect(readBytesOf(objects)).toBeGreaterThan(5 * readBytesOf('x'.repeat(JSON.stringify(objects).length)))
  expect(readBytesOf(`€${note}`) / rowBytes).toBeCloseTo(2, 1)
})

test('[VL10] a text counts as its decoded objects', () => {
  const state = { items: Array.from({ length: 20 }, () => ({})) }
  expect(readBytesOf({ $text: toText(state) }) / readBytesOf({ state })).toBeCloseTo(1, 0)
})

test('[OQ70] a search and concurrent reads of a query stop loading rows at its limit', () => {
  const { heapShare } = snapshotLimits
  onTestFinished(() => void Object.assign(snapshotLimits, { heapShare }))
  Object.assign(snapshotLimits, { heapShare: (heapShare * 50.5 * rowBytes) / maxSnapshotBytes() })
  const Searched = accountWith({ search: { note: { note: 1 } } })
  return deploy({ actors: [Searched] }, async ({ members: [member], connect }) => {
    const keys = numbered('a/', 80)
    for (const key of keys) await member.get(Searched, key).set({ note: `word${' '.repeat(note.length)}` })
    const search = (app: Application, limit: number): Promise<unknown> =>
      app.search(Searched, 'note' as never, 'a/', 'word', { limit })
    const client = connect({ actors: [Searched] })
    // These hits do not fit into one response of a member.
    for (const app of [member, client]) expect(await search(app, 48)).toHaveLength(48)
    await expect(search(client, 80)).rejects.toThrow(RangeError)
    const found = vi.spyOn(ChangeStream.prototype, 'found')
    await expect(search(member, 80)).rejects.toThrow(RangeError)
    await expect(member.query(db => Promise.all(keys.map(key => db.read(Searched, key))))).rejects.toThrow(
      RangeError,
    )
    expect(found.mock.calls.length).toBeLessThanOrEqual(2 * 51)
    await member.query(db => Promise.all(keys.map(() => db.read(Searched, 'a/1000'))))
  })
})

/** Returns a function that runs a read, and resolves to the most bytes that its selections have held together. */
function peakBytes(): (read: () => Promise<unknown>) => Promise<number> {
  const { addPage } = Selection.prototype
  const selections = new Set<Selection>()
  let peak = 0
  vi.spyOn(Selection.prototype, 'addPage').mockImplementation(function (this: Selection, page) {
    addPage.call(this, page)
    peak = Math.max(
      peak,
      [...selections.add(this)].reduce((sum, { bytes }) => sum + bytes, 0),
    )
  })
  return async read => {
    selections.clear()
    peak = 0
    await read()
    return peak
  }
}

test('[OQ71] the groups of a list share its limit, and a page that fits is complete', () =>
  deploy({ replicas: 3 }, async ({ members: [member], connect }) => {
    const keys = numbered('k', 100)
    await open(member, keys, note)
    const peakOf = peakBytes()
    for (const app of [member, connect()]) {
      const tooLarge = () =>
        expect(app.list(Account, '')).rejects.toThrow(/a quarter of the heap limit, after 20 states/)
      // The page, its reserve, a batch of each group, and the attempt before the queue.
      expect(await peakOf(tooLarge)).toBeLessThan(2 * maxPageBytes)
      const page = await app.list(Account, '', { limit: 20, reverse: true })
      expect(page.map(({ key }) => key)).toEqual(keys.slice(-20).reverse())
      expect(await app.list(Account, '', { limit: 2, offset: 90 })).toMatchObject([
        { key: 'k1090' },
        { key: 'k1091' },
      ])
      const inTransaction = await app.transaction(tx => tx.list(Account, '', { limit: 15 }))
      expect(inTransaction.map(({ key }) => key)).toEqual(keys.slice(0, 15))
    }
  }))

test('[OQ72] large pages are read one at a time', () =>
  deploy({}, async ({ members: [member], connect }) => {
    await open(member, numbered('a/', 10), note)
    const { addPage } = Selection.prototype
    const large: Selection[] = []
    vi.spyOn(Selection.prototype, 'addPage').mockImplementation(function (this: Selection, page) {
      if (this.size > 0 && large.at(-1) !== this) large.push(this)
      addPage.call(this, page)
    })
    const client = connect()
    const pages = await Promise.all([1, 2, 3].map(() => client.list(Account, 'a/')))
    expect(pages.map(page => page.length)).toEqual([10, 10, 10])
    expect(large).toHaveLength(3)
  }))

test('[OQ73] a transaction stops loading actors at its limit', () =>
  deploy({}, async ({ members: [member], connect }) => {
    const keys = numbered('a/', 30)
    await open(member, keys, note)
    for (const app of [member, connect()]) {
      const bodies: Parameters<Application['transaction']>[0][] = [
        tx => Promise.all(keys.map(key => tx.read(Account, key))),
        tx => Promise.all(keys.map(key => tx.get(Account, key).add(0))),
        async tx => {
          for (const _ of keys) await tx.take(Account, 'balance', 1)
        },
      ]
      for (const body of bodies)
        await expect(app.transaction(body)).rejects.toThrow(/more than 2 MiB of memory/)
    }
  }))

test('[OQ74] a member sends large pages to its clients one at a time', () =>
  deploy({}, async ({ members: [member], connect }) => {
    const keys = numbered('a/', 40)
    await open(member, keys, note)
    const { type } = remoteServer(() => {})
    const { receive } = type
    let peak = 0
    vi.spyOn(type, 'receive').mockImplementation((state, ...rest) => {
      receive(state, ...rest)
      peak = Math.max(peak, Object(type.describe(state)).long)
    })
    const offsets = [1, 5, 10, 15, 20, 25]
    const pages = await Promise.all(
      offsets.map(offset => connect().list(Account, 'a/', { offset, limit: 15 })),
    )
    expect(pages.map(page => page.map(({ key }) => key))).toEqual(offsets.map(at => keys.slice(at, at + 15)))
    expect(peak).toBe(1)
  }))

test('[OQ75] large snapshots are read one at a time, and each is still a single update', () => {
  const { heapShare } = snapshotLimits
  onTestFinished(() => void Object.assign(snapshotLimits, { heapShare }))
  Object.assign(snapshotLimits, { heapShare: (heapShare * 40 * note.length) / maxSnapshotBytes() })
  return deploy({}, async ({ members: [member], connect }) => {
    await open(member, numbered('a/', 35), note)
    const addBatch = vi.spyOn(Snapshot.prototype, 'addBatch')
    for (const app of [member, connect()]) {
      addBatch.mockClear()
      // No subscriber asks for a second update, and one gives up its place.
      const [first, abandoned, ...others] = [1, 2, 3, 4].map(() => app.watch(Account, 'a/'))
      const updates = [first, abandoned, ...others].map(watch => watch?.next())
      await updates[0]
      await abandoned?.return()
      for (const update of await Promise.all(updates.toSpliced(1, 1)))
        expect(update?.value?.actors).toHaveLength(35)
      const turns = addBatch.mock.contexts.filter((snapshot, at, all) => snapshot !== all[at - 1])
      expect(turns).toHaveLength(new Set(turns).size)
      for (const watch of [first, ...others]) await watch?.return()
    }
  })
})

test('[OQ70] the concurrent reads of a query share a request, whose response a member limits', () =>
  deploy({}, async ({ members: [member], connect }) => {
    const keys = numbered('a/', 30)
    await open(member, keys)
    const client = connect()
    const read = vi.spyOn(Store.prototype, 'read')
    await client.query(db => Promise.all(keys.map(key => db.read(Account, key))))
    const requests = read.mock.calls.filter(([rows]) =>
      rows.some(({ key }) => key === rowKey(Account.type, 'a/1000')),
    )
    expect(requests.map(([rows]) => rows.length > 1)).toEqual([true])
  }))

test.each([
  ['rows', { kept: { note } }, false],
  ['collection entries', { value: note }, false],
  ['the actors of a feed', { found: [{ value: note }] }, false],
  ['commits', { changes: [{ kept: { note } }] }, true],
])('[OQ74] long responses with %s, which never hold up a short one', (_, item, isShared) => {
  const { type, config } = remoteServer(() => {})
  const state = type.start({ config } as never, undefined as never, undefined as never)
  const reply = vi.fn()
  for (const length of [15, 15, 5]) {
    const message = { type: 'app.answered', request: 'caller', answer: { items: Array(length).fill(item) } }
    const out = { reply, random: () => reply.mock.calls.length, setTimer: () => {} }
    type.receive(state, { kind: 'request', message } as never, out as never)
  }
  const areSent = reply.mock.calls.filter(([to]) => to === 'caller').map(([, chunk]) => chunk !== null)
  expect(areSent).toEqual([true, isShared, true])
})
