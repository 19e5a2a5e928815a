/** Backups of simulated replicas, as blocks and as rows. */
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { type GroupCopy, valuesIn } from '@synod/actors'
import { actorId, address, Budget, nodeId } from '@synod/runtime/protocol'
import type { Application } from '@synod/runtime/simulation'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Bank, sumOf, total } from './bank.fixture.ts'
import { type CollectOptions, collect } from './collect.ts'
import { readBackup } from './file.ts'
import { type BackupFrame, encodeFrame } from './format.ts'
import { loadGroupStates } from './group-states.ts'
import type { Asking } from './requests.ts'
import { withScratch } from './scratch.ts'
import { SnapshotLost } from './snapshot-reader.ts'

function play<Result>(program: (bank: Bank, app: Application) => Promise<Result>, clients = 0) {
  const bank = new Bank(1)
  bank.open(clients)
  return bank.sim.play(app => program(bank, app))
}

/** Node n1 reads the replicas of n2. */
function backup(
  bank: Bank,
  app: Application,
  options: CollectOptions,
  ask: Asking['ask'] = app.through('n1').ask,
) {
  const every: Asking['every'] = (ms, run) => {
    let isStopped = false
    const tick = () => {
      if (isStopped) return
      run()
      bank.sim.after(ms, tick)
    }
    bank.sim.after(ms, tick)
    return () => {
      isStopped = true
    }
  }
  const asker = { ask, outside: app, every, localNode: nodeId('n2') }
  return collect(asker, { cluster: 'bank', map: async () => bank.map, madeMs: 0 }, options)
}

async function put(app: Application, key: string, value: string) {
  const request = {
    type: 'transact',
    operations: [{ op: 'put', keyspace: 'notes', key, value }],
    deadlineMs: 5_000,
  }
  await app.through('n1').ask(address(nodeId('n1'), 'session', 'main'), request, 6_000)
}

async function notesIn(frames: AsyncIterable<BackupFrame>) {
  const { store } = (await loadGroupStates(frames)).groups.get('notes.0') as GroupCopy
  return Object.fromEntries(valuesIn(store, 'notes'))
}

test('[BU42] blocks taken under load restore, unless they are changed, incomplete or of another slot', async () => {
  const frames = await play(async (bank, app) => {
    await app.sleep(30)
    return Readable.from(backup(bank, app, {})).toArray()
  }, 4)
  const read = (change: (frame: BackupFrame) => BackupFrame) =>
    withScratch(async scratch =>
      sumOf(await loadGroupStates(ReadableStream.from(frames.map(change)), { scratch })),
    )
  expect(await read(frame => frame)).toBe(total)
  const inBlocks = (change: (bytes: Uint8Array) => Uint8Array) => (frame: BackupFrame) =>
    frame.type === 'blocks' ? { ...frame, blocks: change(frame.blocks) } : frame
  for (const change of [
    inBlocks(bytes => bytes.with(-1, ~(bytes.at(-1) as number))),
    inBlocks(bytes => bytes.subarray(0, -1)),
    inBlocks(() => new Uint8Array()),
    (frame: BackupFrame) => (frame.type === 'group' ? { ...frame, slot: frame.slot + 1 } : frame),
  ])
    await expect(read(change)).rejects.toThrow('the backup is corrupt in the state of')
})

test('[BU44] a lost disk write never reaches a backup', () =>
  play(async (bank, app) => {
    await put(app, 'a', 'old')
    for (let key = 0; key < 12; key++) await put(app, `large${key}`, 'x'.repeat(100_000))
    await app.sleep(2_500)
    const files = bank.sim.storage('n2').files(actorId('learner', 'notes.0'))
    files.dropWrites('1', 'dv/notes/a')
    await put(app, 'a', 'new')
    await app.sleep(2_500)
    const notes = await notesIn(backup(bank, app, {})).catch((error: unknown) => {
      expect(error).toBeInstanceOf(SnapshotLost)
      return notesIn(backup(bank, app, {}))
    })
    expect(notes.a).toBe('new')
    await app.sleep(1_000)
    expect(files.names()).not.toContain('1')
  }))

test('[BU46] no piece is requested twice when the link slows down', () =>
  play(async (bank, app) => {
    for (let key = 0; key < 6; key++) await put(app, `large${key}`, 'x'.repeat(100_000))
    const sizes: number[] = []
    const cursors = new Set<string>()
    const ask: Asking['ask'] = (to, message, timeoutMs) => {
      const { capture, offset, from, maxBytes = 0 } = message as Record<string, number>
      if (capture !== undefined && maxBytes > 0) {
        sizes.push(maxBytes)
        cursors.add(`${capture} ${offset} ${from}`)
        // This piece takes more than four seconds.
        if (maxBytes === 256 << 10) bank.sim.network.limit(nodeId('n2'), nodeId('n1'), 60)
      }
      return app.through('n1').ask(to, message, timeoutMs)
    }
    expect(Object.keys(await notesIn(backup(bank, app, {}, ask)))).toHaveLength(6)
    expect(cursors.size).toBe(sizes.length)
    expect(sizes.at(-1)).toBeLessThan(64 << 10)
  }))

test('[BU46] a backup waits for heap, outlasts a slow consumer, and releases its reservation', () =>
  play(async (bank, app) => {
    await put(app, 'a', 'x'.repeat(100_000))
    const budget = new Budget({ heapBytes: () => 1 })
    budget.of('other').reserve('work', { heapBytes: 1 })
    const frames = backup(bank, app, { work: budget.of('') })
    const first = frames.next()
    await app.sleep(100)
    expect(budget.activities()[1]).toMatchObject({ name: 'backup', paused: { lacks: 'heap' } })
    budget.of('other').releaseAll()
    await first
    await app.sleep(35_000)
    expect((await Readable.from(frames).toArray()).at(-1)?.type).toBe('end')
    expect(budget.activities()).toEqual([])
  }))

test('[BU132] a backup keeps its snapshots while one part crosses a slow link', () =>
  play(async (bank, app) => {
    await put(app, 'a', 'x'.repeat(100_000))
    const frames = backup(bank, app, { hasTimeouts: true })
    await frames.next()
    await app.sleep(420_000)
    expect((await Readable.from(frames).toArray()).at(-1)?.type).toBe('end')
  }))

test('[BU49] deferred blocks are all checked at once, and are copied from the file on demand', async () => {
  const notes = Array.from(
    { length: 50 },
    (_, at) => [`note${10 + at}`, `${10 + at}`.repeat(50_000)] as const,
  )
  const frames = await play(async (bank, app) => {
    for (const [key, value] of notes) await put(app, key, value)
    const all: BackupFrame[] = []
    for await (const frame of backup(bank, app, {})) all.push(frame)
    return all
  })
  const folder = mkdtempSync(join(tmpdir(), 'synod-deferred-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'a.synod')
  const read = (afterLoad = () => {}) =>
    withScratch(
      async scratch => {
        const { store } = (await readBackup(file, undefined, undefined, { scratch })).groups.get(
          'notes.0',
        ) as GroupCopy
        afterLoad()
        return [...valuesIn(store, 'notes')]
      },
      { defersBlocks: true },
    )
  const damage = () => {
    const bytes = readFileSync(file)
    const at = bytes.indexOf('35'.repeat(100))
    writeFileSync(file, bytes.fill(0, at, at + 1))
  }
  writeFileSync(file, Buffer.concat(frames.map(encodeFrame)))
  expect(await read()).toEqual(notes)
  await expect(read(damage)).rejects.toThrow(`${file} changed while it was read`)
  await expect(read()).rejects.toThrow('is corrupt')
})

test('[BU49] a backup that a newer one replaces during the read is not reported as damaged', async () => {
  const [older, newer] = await play(async (bank, app) => {
    const take = async () =>
      Buffer.concat((await Readable.from(backup(bank, app, {})).toArray()).map(encodeFrame))
    const first = await take()
    await put(app, 'a', 'x'.repeat(50_000))
    return [first, await take()] as const
  })
  const folder = mkdtempSync(join(tmpdir(), 'synod-replaced-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'backup')
  writeFileSync(file, older)
  writeFileSync(`${file}.new`, newer)
  const reading = withScratch(scratch => {
    vi.spyOn(scratch, 'deferBlocksOf').mockImplementationOnce(() => {
      renameSync(`${file}.new`, file)
      return scratch.deferBlocksOf(file)
    })
    return readBackup(file, undefined, undefined, { scratch })
  })
  await expect(reading).rejects.toThrow(`${file} changed while it was read: try again`)
})
