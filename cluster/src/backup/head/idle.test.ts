/** The requests of an idle writer, with the real claim and scheduler in virtual time. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { findRestorePoint } from '../catalog.ts'
import { readBackup } from '../file.ts'
import { type Begin, encodeFrame } from '../format.ts'
import { BackupScheduler } from '../scheduled/scheduler.ts'
import { startS3Server } from '../storage/s3-server.fixture.ts'
import { ActiveWriter } from './active-writer.ts'
import { emptyRecord } from './folder-record.ts'
import { BackupPrefix } from './prefix.ts'

const folder = 's3://backups/app'
const minuteMs = 60_000

async function startWriter(given: { momentsMs: number; leaseMs?: number }, storesIdlePoints = false) {
  const server = await startS3Server()
  let nowMs = 0
  const startMs = Date.now()
  const wallMs = () => startMs + nowMs
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  const settings = { folder, keep: 2, everyMs: 24 * 60 * minuteMs, ...given }
  const log = (level: string, message: string) => expect(level, message).toBe('info')
  const prefix = new BackupPrefix({ settings, cluster: 'app', record: emptyRecord, save() {}, log })
  // Without its timer, the prefix steps only when the test says so.
  await prefix.release(false)
  const data = { timeline: 'own', hasPeers: false, mayClaim: true, isLeader: true, isEmpty: false }
  prefix.data = () => ({ ...data, requests: [], takeover: undefined })
  const writer = new ActiveWriter(prefix, {} as never)
  if (storesIdlePoints) writer.confirmIdle = () => false
  const map = { epoch: 1, keyspaces: {}, groups: {} }
  const asker = {
    ask: () => Promise.reject(new Error('there are no groups')),
    outside: { nowMs: () => nowMs, sleep: async () => {}, unique: () => 'a' },
  }
  async function* pieces(sequence = 0) {
    const header = { cluster: 'app', clusterId: 'own', level: 6, madeMs: wallMs(), sequence, map }
    yield encodeFrame({ type: 'begin', format: 1, id: 'b', ...header } satisfies Begin)
    yield encodeFrame({ type: 'end', groups: [] })
  }
  const scheduler = new BackupScheduler(settings, {
    source: {
      cluster: async () => ({ asker, map, clusterVersion: 6 }),
      begin: async sequence => pieces(sequence),
    },
    cluster: 'app',
    writerId: 'n1',
    head: writer,
    owner: () => ({
      cluster: 'app',
      clusterId: 'own',
      timelineId: undefined,
      isRestored: false,
      isUpgraded: false,
    }),
    isLeader: () => true,
    wallMs,
    monotonicMs: () => nowMs,
    log,
  })
  onTestFinished(() => {
    scheduler.stop()
    prefix.close()
  })
  const requestsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const before = server.requests.length
    await work()
    return server.requests.length - before
  }
  /** A real tick takes a little longer than a second, so a point that is due after one second follows after two. */
  const idle = async (ms: number, stepMs = 111): Promise<void> => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += stepMs) {
      if (prefix.claim.ageMs >= prefix.claim.renewalMs) await prefix.step()
      if (nowMs % 999 < stepMs) await scheduler.tick()
    }
  }
  await idle(30_000)
  return { server, scheduler, writer, wallMs, idle, requestsOf }
}

test.each([
  { momentsMs: 1_000, leaseMs: 10_000 },
  { momentsMs: 1_000 },
  { momentsMs: 10_000, leaseMs: 60_000 },
])(
  '[BU105, HD11] an idle writer with %j makes at most half the requests of one that stores each point',
  async settings => {
    const counts: number[] = []
    for (const storesIdlePoints of [true, false]) {
      const { idle, requestsOf } = await startWriter(settings, storesIdlePoints)
      counts.push(await requestsOf(() => idle(4 * minuteMs)))
    }
    const [storing = 0, skipping = 0] = counts
    expect(skipping).toBeGreaterThan(0)
    expect(skipping / storing).toBeLessThanOrEqual(0.5)
  },
)

test('[BU105] twelve idle hours add no request to a restore, and each of their times can be restored', async () => {
  const { server, scheduler, wallMs, idle, requestsOf } = await startWriter({ momentsMs: 1_000 })
  const segments = () => [...server.objects.keys()].filter(key => key.includes('.log/')).length
  const before = [await requestsOf(() => readBackup(folder)), segments()]
  await idle(12 * 60 * minuteMs, 600 * 999)
  await idle(10_000)
  expect([await requestsOf(() => readBackup(folder)), segments()]).toEqual(before)
  expect(scheduler.status().atMs).toBeGreaterThan(wallMs() - 3_000)
  const { atMs } = await findRestorePoint(folder, wallMs() - minuteMs)
  expect(atMs).toBeLessThan(wallMs() - 12 * 60 * minuteMs)
  await expect(findRestorePoint(folder, wallMs() + minuteMs)).rejects.toThrow('has no restore point at')
})

test('[BU105] an idle time can be restored if the writer stores a point between the listing and the read of the head', async () => {
  const { server, writer, wallMs, idle } = await startWriter({ momentsMs: 1_000 })
  const idleMs = wallMs() - 15_000
  const objectsBefore = new Map(server.objects)
  writer.confirmIdle = () => false
  await idle(10_000)
  const objectsAfter = new Map(server.objects)
  const serve = (objects: Map<string, Buffer>) => {
    server.objects.clear()
    for (const [key, body] of objects) server.objects.set(key, body)
  }
  serve(objectsBefore)
  server.intercept = ({ query }) => {
    if (query.get('prefix')?.includes('-head/')) serve(objectsAfter)
    return undefined
  }
  expect((await findRestorePoint(folder, idleMs)).atMs).toBeLessThan(idleMs)
})
