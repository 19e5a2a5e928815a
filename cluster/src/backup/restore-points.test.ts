/** Moments in the simulator, while money moves between groups, and nodes and messages fail. */
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { valuesIn } from '@synod/actors'
import type { Application } from '@synod/runtime/simulation'
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest'
import { Failure } from '../process/failure.ts'
import { AppendedLog } from './archive-log.ts'
import { Bank, sumOf, total } from './bank.fixture.ts'
import { collect } from './collect.ts'
import { readBackup, writeBackup } from './file.ts'
import { encodeFrame } from './format.ts'
import type { GroupStates } from './group-states.ts'
import { RestorePointWriter } from './restore-points.ts'
import { IsolatedFs } from './scheduled/isolated-fs.ts'

const fs = new IsolatedFs()
afterAll(() => fs.close())

let folder: string
let file: string
/** Of the wall clock. */
let aheadMs: number
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-moments-'))
  file = join(folder, 'bank.synod')
  aheadMs = 0
})
afterEach(() => rmSync(folder, { recursive: true }))

/** Moments have whole seconds, and these come many times a second. */
const clockMs = (app: Application) => startMs + Math.ceil(app.nowMs()) * 1_000 + aheadMs
const startMs = Date.parse('2026-12-24T10:00:00Z')

function momentsOf(bank: Bank, app: Application, node = 'n1'): RestorePointWriter {
  return new RestorePointWriter({
    log: new AppendedLog(fs, join(folder, node)),
    everyMs: 50,
    freeBytes: () => Number.POSITIVE_INFINITY,
    newest: () => (existsSync(file) ? file : undefined),
    wallMs: () => clockMs(app),
    cluster: async () => ({
      asker: { ask: app.through(node).ask, outside: app },
      map: bank.map,
      clusterVersion: 2,
    }),
  })
}

/** Writes a backup that gets the moments from now on. */
async function backUp(bank: Bank, app: Application, moments: RestorePointWriter): Promise<void> {
  const frames = collect(
    { ask: app.through('n2').ask, outside: app },
    { cluster: 'bank', map: async () => bank.map, madeMs: 0 },
  )
  const { mark, result: begun } = await moments.markBefore(() => frames.next())
  const madeMs = clockMs(app)
  async function* pieces() {
    if (begun.value?.type === 'begin') yield encodeFrame({ ...begun.value, madeMs, level: 2 })
    for await (const frame of frames) {
      // It takes a while, and everything goes on.
      await app.sleep(5)
      await moments.poll()
      yield encodeFrame(frame)
    }
  }
  await writeBackup(file, pieces())
  if (mark === undefined) throw new Failure('the groups had no leaders before the backup')
  await moments.continueIn(file, mark)
}

/** A group may have no leader for a while. */
async function unlessFailing(act: () => Promise<void>): Promise<boolean> {
  try {
    await act()
    return true
  } catch (error) {
    if (error instanceof Failure) return false
    throw error
  }
}

function noteIn({ groups }: GroupStates): number {
  const notes = [...groups.values()].flatMap(({ store }) => [...valuesIn(store, 'notes', 'note')])
  return Number(notes[0]?.[1] ?? 0)
}

test('[BU9, BU12] a moment has all money, what was confirmed before it, and nothing that began after it', async () => {
  let moments = 0
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 4); seed++) {
    const bank = new Bank(seed)
    bank.open()
    bank.takeNotes()
    if (seed % 2 === 0) {
      bank.sim.nemesis()
      bank.sim.after(3_000, () => bank.sim.heal())
    }
    const seen: { atMs: number; confirmed: number; begun: number }[] = []
    await bank.sim.play(async app => {
      const [first, ...others] = ['n1', 'n2', 'n3'].map(node => momentsOf(bank, app, node))
      let writer = first as RestorePointWriter
      while (!(await unlessFailing(() => backUp(bank, app, writer)))) await app.sleep(100)
      for (let turn = 0; turn < 6; turn++) {
        await app.sleep(60)
        // Another member leads the directory.
        if (turn % 2 === 1) writer = others[(turn - 1) / 2] ?? writer
        const { confirmed } = bank
        const before = writer.last
        if (!(await unlessFailing(() => writer.poll()))) continue
        if (writer.last && writer.last !== before)
          seen.push({ atMs: writer.last.atMs, confirmed, begun: bank.begun })
      }
    })
    const ids = new Set<string>()
    for (const { atMs, confirmed, begun } of seen) {
      const copies = await readBackup(file, atMs)
      ids.add(copies.begin.id.slice(0, 8))
      expect(copies.begin.madeMs).toBe(atMs)
      expect(sumOf(copies), `seed ${seed}, at ${atMs}`).toBe(total)
      expect(noteIn(copies)).toBeGreaterThanOrEqual(confirmed)
      expect(noteIn(copies)).toBeLessThanOrEqual(begun)
    }
    expect(ids.size).toBe(new Set(seen.map(({ atMs }) => atMs)).size)
    moments += seen.length
    bank.close()
  }
  expect(moments).toBeGreaterThan(12)
})

/** A bank at rest, with a note, and its backup. */
async function atRest(
  play: (bank: Bank, app: Application, moments: RestorePointWriter) => Promise<void>,
): Promise<void> {
  const bank = new Bank(1)
  bank.open(0)
  await bank.sim.play(async app => {
    const moments = momentsOf(bank, app)
    await backUp(bank, app, moments)
    await play(bank, app, moments)
  })
}

test('[BU10] a file goes on after its last whole moment, also with another member', async () => {
  await atRest(async (bank, app, moments) => {
    const whole = readFileSync(file)
    bank.takeNotes()
    await app.sleep(100)
    // A disk that was full has taken a part.
    appendFileSync(
      file,
      encodeFrame({ type: 'log', group: 'g', slot: 1, packed: Buffer.alloc(200, 1) }).subarray(0, 100),
    )
    await expect(moments.poll()).rejects.toThrow('another process has written')
    expect(noteIn(await readBackup(file))).toBe(0)
    const other = momentsOf(bank, app, 'n2')
    await other.poll()
    expect(noteIn(await readBackup(file))).toBeGreaterThan(0)
    expect(readFileSync(file).subarray(0, whole.length).equals(whole)).toBe(true)
    await moments.poll()
    await app.sleep(60)
    await expect(other.poll()).rejects.toThrow('another process has written')
    expect(noteIn(await readBackup(file))).toBeGreaterThan(0)
  })
})

test('[BU10, BU11] times never go back; if the clock does so for long, a backup has to begin the next range', async () => {
  await atRest(async (_bank, app, moments) => {
    const { atMs = 0 } = moments.last ?? {}
    await app.sleep(60)
    aheadMs = atMs - 30_000 - clockMs(app)
    await moments.poll()
    expect(moments.last).toMatchObject({ file, atMs })
    await app.sleep(60)
    aheadMs -= 3_600_000
    await expect(moments.poll()).rejects.toThrow('the system clock moved backwards')
    await moments.poll()
    expect(moments.needsBackup).toBe(true)
  })
})

test('[BU11] another history does not go on in the file, although its slots have the same numbers', async () => {
  await atRest(async () => undefined)
  const before = readFileSync(file)
  const other = new Bank(2)
  other.open(0)
  other.takeNotes()
  await other.sim.play(async app => {
    await app.sleep(1_000)
    const moments = momentsOf(other, app)
    await moments.poll()
    expect(moments.needsBackup).toBe(true)
  })
  expect(readFileSync(file).equals(before)).toBe(true)
})
