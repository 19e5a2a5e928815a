import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import { type Application as App, actor, FileRejected, RecordNotFound, simulate } from '../../index.ts'
import { rawWriteGuard } from '../inspection/loss.ts'
import { play as playWith } from '../timers/cluster.fixture.ts'
import {
  actors,
  bodyOf,
  bytesOf,
  chunkBytes,
  download,
  Folder,
  internalRows,
  Post,
  post,
  putOptions,
  request,
  upload,
} from './files.fixture.ts'

const day = 86_400_000
const run = (program: (app: App) => Promise<unknown>, layout = {}) =>
  simulate({ actors, faults: false, ...layout }, program)
const attach = (app: App, key: string, id: string) => app.transaction(tx => tx.attach(Folder, key, id))
const rejected = (reason: FileRejected['reason']) => ({ code: FileRejected.code, reason })

describe.each([{}, { clients: 1 }, { replicas: 3 }])('%o', layout => {
  test('[FL1, FL3, FL6, FL8] a file is stored, attached, served, and deleted with its record', () =>
    run(async app => {
      const bytes = bytesOf(2 * chunkBytes + 5)
      const file = await app.files.put('acme', bodyOf(bytes), putOptions)
      expect(file).toEqual({ id: file.id, name: 'a.png', type: 'image/png', size: bytes.length })
      await app.get(Post, 'acme/7').create()
      expect(await download(app, 'acme/7', file.id)).toBeUndefined()
      expect(await app.transaction(tx => tx.attach(Post, 'acme/7', file.id))).toEqual(file)
      await app.get(Post, 'acme/7').update({ text: 'edited' })
      await sleep(2 * day)
      expect((await download(app, 'acme/7', file.id))?.equals(bytes)).toBe(true)
      expect(await download(app, 'acme/8', file.id)).toBeUndefined()
      expect(await download(app, 'acme/7', file.id, Folder)).toBeUndefined()
      expect(await download(app, 'acme/7', '../posts/7')).toBeUndefined()

      await app.get(Post, 'acme/7').delete()
      expect(await download(app, 'acme/7', file.id)).toBeUndefined()
      await sleep(10_000)
      expect(await internalRows(app)).toEqual([])
    }, layout))

  test('[FL2, FL4] a file that is not attached expires after a day', () =>
    run(async app => {
      const [kept, late] = [await upload(app), await upload(app)]
      await sleep(day - 60_000)
      await attach(app, 'acme', kept)
      await sleep(120_000)
      expect((await internalRows(app)).filter(row => !row.includes(kept))).toEqual([])
      await expect(attach(app, 'acme', late)).rejects.toMatchObject(rejected('notFound'))
      expect(await download(app, 'acme', kept, Folder)).toEqual(bytesOf(10))
    }, layout))
})

test('[FL1] bodies of every size are stored, even from a source that reuses its buffer', () =>
  run(async app => {
    for (const size of [0, 1, chunkBytes - 1, chunkBytes, chunkBytes + 1]) {
      const bytes = bytesOf(size)
      async function* reusing() {
        const buffer = Buffer.alloc(50_000)
        yield buffer.subarray(0, 0)
        for await (const piece of bodyOf(bytes, buffer.length))
          yield buffer.subarray(0, Buffer.from(piece).copy(buffer))
      }
      const { id } = await app.files.put('acme', reusing(), { ...putOptions, maxBytes: size })
      await attach(app, 'acme', id)
      expect((await download(app, 'acme', id, Folder))?.equals(bytes)).toBe(true)
    }
    expect(await app.files.put('acme', null, putOptions)).toMatchObject({ size: 0 })
  }))

test('[FL1] concurrent uploads commit one chunk at a time', () =>
  play(actors, async ({ apps: [app] }) => {
    const files: number[] = []
    app.wiring.groups.all[0].changeStream.follow({
      changed: ({ changes }) => void files.push(changes.filter(({ row }) => row.startsWith('acme/')).length),
    })
    await Promise.all([1, 2, 3].map(() => upload(app, bytesOf(chunkBytes + 1))))
    await app.exists(Post, 'acme')
    expect(Math.max(...files)).toBe(1)
  }))

test('[FL2] an upload that is too large or aborted leaves nothing, and its source is closed', () =>
  run(async app => {
    let closed = 0
    async function* source(error?: Error) {
      try {
        yield bytesOf(chunkBytes + 1)
        if (error) throw error
        for (;;) yield bytesOf(1_000)
      } finally {
        closed += 1
      }
    }
    const options = { ...putOptions, maxBytes: chunkBytes + 5_000 }
    await expect(app.files.put('acme', source(), options)).rejects.toMatchObject(rejected('tooLarge'))
    const aborted = new Error('aborted')
    await expect(app.files.put('acme', source(aborted), options)).rejects.toBe(aborted)
    await sleep(5_000)
    expect([closed, await internalRows(app)]).toEqual([2, []])
  }))

test('[FL2] a slow upload has no deadline, but fails once it has expired', () =>
  play(actors, async ({ apps: [app], environment }) => {
    async function* slow(pause: () => Promise<unknown>) {
      yield bytesOf(chunkBytes)
      await pause()
      yield bytesOf(1)
    }
    const file = await app.files.put(
      'acme',
      slow(() => environment.sleep(15_000)),
      putOptions,
    )
    expect(file.size).toBe(chunkBytes + 1)
    const erased = app.files.put(
      'acme',
      slow(() => app.erase('acme/')),
      putOptions,
    )
    await expect(erased).rejects.toMatchObject(rejected('notFound'))
    expect(await internalRows(app)).toEqual([])
  }))

test('invalid arguments are rejected with their remedy', () =>
  run(async app => {
    const put = (tenant: unknown, body: unknown, options: object) =>
      app.files.put(tenant as never, body as never, { ...putOptions, ...options })
    await expect(put('acme/', null, {})).rejects.toThrow('before its first slash')
    await expect(put('', null, {})).rejects.toThrow('the tenant of files.put')
    await expect(put('acme', Buffer.from('a'), {})).rejects.toThrow('must be a stream')
    await expect(put('acme', ReadableStream.from(['text']), {})).rejects.toThrow('must yield Uint8Arrays')
    await expect(put('acme', null, { maxBytes: (100 << 20) + 1 })).rejects.toThrow('maxBytes')
    await expect(put('acme', null, { maxBytes: undefined })).rejects.toThrow('maxBytes')
    await expect(put('acme', null, { name: 'n'.repeat(256) })).rejects.toMatchObject(rejected('nameTooLong'))
    await expect(attach(app, 'acme', { id: 'a' } as never)).rejects.toThrow('the ID of a file')
    await expect(app.files.respond(Post, 'acme', 'a', { headers: {} } as never)).rejects.toThrow('c.req.raw')
    await expect(app.transaction(() => upload(app))).rejects.toThrow('inside a transaction')
  }))

test('[FL3] an attachment is undone with its transaction, and repeating it changes nothing', () =>
  run(async app => {
    const [undone, kept] = [await upload(app), await upload(app)]
    const failed = app.transaction(async tx => {
      await tx.attach(Folder, 'acme/1', undone)
      throw new Error('no')
    })
    await expect(failed).rejects.toThrow('no')
    await Promise.all([attach(app, 'acme/1', kept), attach(app, 'acme/1', kept)])
    await app.transaction(tx => Promise.all([1, 2].map(() => tx.attach(Folder, 'acme/1', kept))))
    await sleep(day + 60_000)
    expect((await internalRows(app)).filter(row => !row.includes(kept))).toEqual([])
    expect(await app.transaction(tx => tx.detach(Folder, 'acme/1', kept))).toBe(true)
    expect(await app.exists(Folder, 'acme/1')).toBe(false)
  }))

test('[FL3, FL4] of two owners, one gets the file, even if the body catches the error', () =>
  run(async app => {
    const keys = ['acme/1', 'acme/2']
    const [apart, together] = [await upload(app), await upload(app)]
    for (const results of [
      await Promise.allSettled(keys.map(key => attach(app, key, apart))),
      await app.transaction(tx => Promise.allSettled(keys.map(key => tx.attach(Folder, key, together)))),
    ])
      expect(results).toMatchObject([{ status: 'fulfilled' }, { reason: rejected('hasOwner') }])
    expect(await app.exists(Folder, 'acme/2')).toBe(false)
    expect(await app.transaction(tx => tx.detach(Folder, 'acme/2', together))).toBe(false)
    await expect(attach(app, 'other/1', await upload(app))).rejects.toMatchObject(rejected('notFound'))
    await expect(attach(app, 'acme/1', 'x/y')).rejects.toMatchObject(rejected('notFound'))
  }))

test('[FL3] an attachment that races with the expiry keeps the file, or fails', () =>
  run(
    async app => {
      const ids: string[] = []
      for (let n = 0; n < 12; n++) ids.push(await upload(app))
      const outcomes = new Set<boolean>()
      await sleep(day - 600)
      for (const id of ids.toReversed()) {
        const [{ status }] = await Promise.allSettled([attach(app, 'acme', id), sleep(100)])
        outcomes.add(status === 'fulfilled')
        expect(await download(app, 'acme', id, Folder)).toEqual(
          status === 'fulfilled' ? bytesOf(10) : undefined,
        )
      }
      expect(outcomes.size).toBe(2)
    },
    { replicas: 3 },
  ))

test('[FL4, FL6] an actor has up to 100 files, which it deletes in addition to its own messages', () =>
  run(async app => {
    const ids = await Promise.all(Array.from({ length: 101 }, () => upload(app, bytesOf(0))))
    const results = await app.transaction(tx =>
      Promise.allSettled(ids.map(id => tx.attach(Folder, 'acme', id))),
    )
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([
      { reason: rejected('tooMany') },
    ])
    await app.get(Folder, 'acme').close(400)
    await sleep(30_000)
    expect(await internalRows(app)).toEqual([`acme/synod.file/${ids[100]}`])
  }))

test('[FL4] an owner that is created again does not get its files back', () =>
  run(async app => {
    const old = await post(app, 'acme/7')
    const fresh = await upload(app)
    await app.transaction(async tx => {
      await tx.get(Post, 'acme/7').delete()
      await tx.get(Post, 'acme/7').create()
      await expect(tx.attach(Post, 'acme/7', old)).rejects.toMatchObject(rejected('notFound'))
      await tx.attach(Post, 'acme/7', fresh)
    })
    await sleep(10_000)
    expect((await internalRows(app)).filter(row => !row.includes(fresh))).toEqual([])
    expect(await download(app, 'acme/7', fresh)).toEqual(bytesOf(10))
  }))

test('[FL5] a record must exist at the end of the transaction, and another owner is stored', () =>
  run(async app => {
    const id = await upload(app)
    const missing = app.transaction(async tx => {
      await tx.attach(Post, 'acme/7', id)
      expect([await tx.get(Post, 'acme/7').get(), await tx.count(Post)]).toEqual([undefined, 0])
    })
    await expect(missing).rejects.toThrow(RecordNotFound)
    await attach(app, 'acme/7', id)
    expect(await app.count(Folder)).toBe(1)
  }))

test('[FL6] methods keep the files, and a method, a timer or the attaching transaction deletes them', () =>
  run(async app => {
    const [first, second, third] = [await upload(app), await upload(app), await upload(app)]
    await Promise.all([attach(app, 'acme/1', first), attach(app, 'acme/2', second)])
    for (const visits of [1, 2, 0]) {
      await app.get(Folder, 'acme/1').set(visits)
      expect(await download(app, 'acme/1', first, Folder)).toEqual(bytesOf(10))
    }
    await app.get(Folder, 'acme/1').close(0)
    await app.get(Folder, 'acme/2').closeIn(1_000)
    await app.transaction(async tx => {
      await tx.attach(Folder, 'acme/3', third)
      await tx.get(Folder, 'acme/3').close(0)
    })
    await sleep(15_000)
    expect([await internalRows(app), await app.count(Folder)]).toEqual([[], 0])
  }))

test('[FL6] a migration keeps the files, by a call and by `migrate`', () => {
  const Next = actor({
    type: 'posts',
    version: 2,
    state: () => ({ text: '', files: [] }),
    migrations: { 2: { from: ['text'], to: ['text'], run: () => ({ text: 'new' }) } },
  })
  return play(
    [Post],
    async ({ apps: [old, next] }) => {
      const ids = [await post(old, 'acme/0'), await post(old, 'acme/1')]
      await next.get(Next, 'acme/0').update({ text: 'edited' })
      old.wiring.define([Next])
      expect(await next.migrate()).toMatchObject({ types: [{ rewritten: 1 }] })
      for (const [at, id] of ids.entries())
        expect(await download(next, `acme/${at}`, id, Next)).toEqual(bytesOf(10))
    },
    [Next],
  )
})

test('[FL6] members without any definition delete the files of a deleted owner', () =>
  play([], async ({ apps: [app], environment }) => {
    await post(app, 'acme/7')
    await app.transaction(tx => tx.get(Post, 'acme/7').delete())
    await environment.sleep(5_000)
    expect(await internalRows(app)).toEqual([])
  }))

test('[FL7] detach deletes only a file of that owner, and only if its transaction commits', () =>
  run(async app => {
    const [id, other, unattached] = [await post(app, 'acme/7'), await post(app, 'acme/7'), await upload(app)]
    const detach = (key: string, one: string) => app.transaction(tx => tx.detach(Post, key, one))
    const failed = app.transaction(tx =>
      tx.detach(Post, 'acme/7', id).then(() => Promise.reject(new Error('no'))),
    )
    await expect(failed).rejects.toThrow('no')
    expect([
      await detach('acme/8', id),
      await detach('acme/7', unattached),
      await detach('acme/7', ''),
    ]).toEqual([false, false, false])
    expect([await detach('acme/7', id), await detach('acme/7', id)]).toEqual([true, false])
    await sleep(5_000)
    expect((await internalRows(app)).filter(row => row.includes(id) || row.includes('#garbage'))).toEqual([])
    expect(await download(app, 'acme/7', other)).toEqual(bytesOf(10))
    await attach(app, 'acme', unattached)
  }))

test('[FL8] the body fails if the file is deleted during its download', () =>
  run(async app => {
    const id = await post(app, 'acme/7', bytesOf(3 * chunkBytes))
    const reader = (await app.files.respond(Post, 'acme/7', id, request())).body?.getReader()
    expect((await reader?.read())?.value).toHaveLength(chunkBytes)
    await app.transaction(tx => tx.detach(Post, 'acme/7', id))
    await reader?.read()
    await expect(reader?.read()).rejects.toThrow(`ended at byte ${2 * chunkBytes}`)
  }))

test('[FL10] a range has exactly its bytes, wherever the chunks end', () =>
  run(async app => {
    const bytes = bytesOf(3 * chunkBytes + 9)
    const id = await post(app, 'acme/7', bytes)
    const edges = [0, chunkBytes - 1, chunkBytes, 2 * chunkBytes + 1, bytes.length - 1]
    for (const [start, last] of edges.flatMap(one =>
      edges.filter(other => other >= one).map(other => [one, other] as const),
    )) {
      const response = await app.files.respond(
        Post,
        'acme/7',
        id,
        request({ range: `bytes=${start}-${last}` }),
      )
      expect(response.headers.get('content-range')).toBe(`bytes ${start}-${last}/${bytes.length}`)
      expect(Buffer.from(await response.arrayBuffer()).equals(bytes.subarray(start, last + 1))).toBe(true)
    }
    const head = await app.files.respond(Post, 'acme/7', id, request({}, 'HEAD'))
    expect([head.body, head.headers.get('content-length')]).toEqual([null, String(bytes.length)])
  }))

test('[FL11] chunks are not retained as changes, and are deleted eight at a time', () =>
  play(actors, async ({ apps: [app], environment }) => {
    const { changeStream } = app.wiring.groups.all[0]
    const id = await post(app, 'acme/7', bytesOf(9 * chunkBytes))
    const left: unknown[] = []
    changeStream.follow({
      changed({ changes }) {
        for (const { row, kept } of changes)
          if (row.includes('#garbage')) left.push((kept as { state?: { length: number } })?.state?.length)
      },
    })
    await app.transaction(tx => tx.detach(Post, 'acme/7', id))
    await environment.sleep(3_000)
    expect(left).toEqual([9, 1, undefined])
    expect(changeStream.retainedBytes).toBeLessThan(chunkBytes)
  }))

test('[FL12] an erasure deletes the files of its tenant, and no others', () =>
  run(async app => {
    await Promise.all([post(app, 'acme/7', bytesOf(chunkBytes + 1)), post(app, 'acme/8'), upload(app)])
    const other = await post(app, 'acme2/7')
    await app.get(Post, 'acme/8').delete()
    await app.erase('acme/')
    expect(await internalRows(app)).toEqual([])
    expect(await download(app, 'acme2/7', other)).toEqual(bytesOf(10))
  }))

test('[FL13] an upload waits briefly for cluster version 9, and is rejected without it', () => {
  let version = 8
  return playWith(
    async ({ app }) => {
      await expect(upload(app, bytesOf(chunkBytes + 1))).rejects.toThrow('synod upgrade --confirm')
      expect(await internalRows(app)).toEqual([])
      const early = post(app, 'acme/7')
      await app.wiring.store.environment.sleep(1_000)
      version = 9
      expect(await download(app, 'acme/7', await early)).toEqual(bytesOf(10))
    },
    { actors, runs: [], clusterVersion: () => version },
  )
})

test('[FL15] a raw write that loses a file is reported, and detach deletes what it leaves', () =>
  play(actors, async ({ apps: [app], environment }) => {
    const id = await post(app, 'acme/7')
    const { store } = app.wiring
    const caller = { dueAt: environment.nowMs() + 10_000 }
    const { entries } = await store.scan('acme/', undefined, caller)
    const losses = entries.map(
      ({ key, value }) => rawWriteGuard.covers(key) && rawWriteGuard.lossOf(key, value, undefined),
    )
    expect(losses).toMatchObject([
      { dropped: `the file ${id} of posts acme/7` },
      { remedy: expect.stringContaining('tx.detach') },
      { remedy: expect.stringContaining('tx.detach') },
    ])
    await store.commit([{ op: 'delete', keyspace: 'app', key: 'acme/posts/7' }], caller)
    await app.get(Post, 'acme/7').create()
    expect(await download(app, 'acme/7', id)).toBeUndefined()
    expect(await app.transaction(tx => tx.detach(Post, 'acme/7', id))).toBe(false)
    await environment.sleep(3_000)
    expect(await internalRows(app)).toEqual([])
  }))
