import { seededRandom } from '@synod/runtime/simulation'
import { beforeEach, expect, test } from 'vitest'
import { Claim, type ClaimPorts, type LocalData } from './claim.ts'
import { type Standing, withPromotion, withSuccessor } from './decision.ts'
import { emptyRecord } from './folder-record.ts'
import { HeadLog, type HeadStorage } from './head-log.ts'
import type { Writer } from './record.ts'
import { SecretProofs } from './secret-proof.ts'

let objects: Map<string, Uint8Array>
let nowMs: number
let requests: number
let starts: number
/** Runs before and after each request, and may throw or wait. */
let intercept: () => Promise<void> | void
beforeEach(() => {
  objects = new Map()
  nowMs = 0
  requests = 0
  starts = 0
  intercept = () => {}
})

async function request<Result>(perform: () => Result): Promise<Result> {
  requests++
  await intercept()
  const result = perform()
  await intercept()
  return result
}

const storage: HeadStorage = {
  list: () => Promise.reject(new Error('a head needs no complete listing')),
  firstFile: () => request(() => [...objects.keys()].sort()[0]?.slice(-10)),
  async *read(file) {
    const bytes = await request(() => objects.get(file))
    if (bytes === undefined) throw Object.assign(new Error('missing'), { code: 'ENOENT' })
    yield bytes
  },
  create: (file, bytes) => request(() => !objects.has(file) && Boolean(objects.set(file, bytes))),
  remove: file => request(() => void objects.delete(file)),
  isCreateAtomic: async () => true,
  close() {},
}
const openLog = () => new HeadLog(storage, 's3://backups/app', 'app', () => {})

function start(
  local: Partial<LocalData> = {},
  record = emptyRecord,
  { secrets = [], ...settings }: Partial<ClaimPorts['settings']> & { secrets?: string[] } = {},
) {
  const id = `p${++starts}`
  const data = {
    isEmpty: local.timeline === undefined,
    timeline: undefined,
    hasPeers: false,
    mayClaim: true,
    isLeader: true,
    requests: [],
    takeover: undefined,
    ...local,
  }
  const folder = { record, reclaims: 0, standing: 'current' as Standing | undefined }
  const claim = new Claim({
    id,
    log: openLog(),
    settings: { momentsMs: 1_000, ...settings },
    secrets: new SecretProofs(secrets),
    record,
    save: saved => void Object.assign(folder, { record: saved }),
    data: () => data,
    onReclaim: () => void folder.reclaims++,
    sharingClusters: async () => undefined,
    verify: async () => folder.standing,
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
  })
  return {
    claim,
    folder,
    data,
    step: () => claim.step().then(() => claim.state),
    restore: () =>
      Object.assign(data, {
        isEmpty: false,
        timeline: id,
        takeover: { prefix: '', requests: [], mark: claim.head.mark },
      }),
    publish: (slot: number, file = id) =>
      claim.publish({ file, segments: slot, atMs: 0, slots: { kv: slot }, checksums: {} }),
  }
}

async function running(local: Partial<LocalData> = {}, settings = {}) {
  const process = start({ timeline: 'first', ...local }, emptyRecord, settings)
  expect([await process.step(), await process.publish(1)]).toEqual(['hold', true])
  return process
}

async function msUntilClaim({ step }: ReturnType<typeof start>): Promise<number> {
  const startMs = nowMs
  while ((await step()) === 'wait') nowMs += 500
  return nowMs - startMs
}

test('[HD7, HD8] a paused writer gains nothing by a deleted number, and old records cost no requests', async () => {
  const paused = await running()
  const successor = start()
  await msUntilClaim(successor)
  successor.restore()
  for (let slot = 2; slot < 50; slot++) await successor.publish(slot)
  expect(objects.size).toBe(8)
  expect([await paused.publish(2), paused.claim.state]).toEqual([false, 'stale'])
  requests = 0
  expect([(await openLog().read()).point?.segments, requests]).toEqual([49, 2])
  objects.set([...objects.keys()].sort()[0] as string, Buffer.from('<html>'))
  await expect(start().step()).rejects.toThrow('is corrupt')
})

test('[HD9, HD16] an older copy of the folder fences nobody until its timeline is promoted', async () => {
  const original = await running()
  const copy = start({ timeline: 'first' }, original.folder.record)
  await original.publish(2)
  expect([await copy.step(), await original.step()]).toEqual(['stale', 'hold'])
  const log = openLog()
  await log.append(withPromotion(await log.read(), 'first', 'nonce'))
  expect([await copy.step(), await copy.publish(1), await original.step()]).toEqual(['hold', true, 'stale'])
})

test('[HD10] members share a claim, judge by the logs, and never move the point backwards', async () => {
  const leader = await running({ hasPeers: true })
  const member = start({ timeline: 'first', hasPeers: true, isLeader: false })
  member.folder.standing = undefined
  expect(await member.step()).toBe('unknown')
  member.folder.standing = 'current'
  expect([await member.step(), await member.publish(9), await leader.publish(5)]).toEqual([
    'hold',
    true,
    true,
  ])
  expect((await openLog().read()).point?.slots).toEqual({ kv: 9 })
  const clone = start({ timeline: 'first', hasPeers: true })
  clone.folder.standing = 'stale'
  expect(await clone.step()).toBe('stale')
})

test('[HD10] members record each point, and a copy of their cluster cannot replace a later one', async () => {
  const member = { timeline: 'first', hasPeers: true, isLeader: false }
  const leader = await running({ hasPeers: true })
  const copy = start(member)
  expect(await copy.step()).toBe('hold')
  for (const { folder } of [leader, copy]) expect(folder.record.marks).toContainEqual(leader.claim.head.mark)
  await leader.publish(2)
  copy.folder.standing = undefined
  expect([await copy.publish(9), copy.claim.state]).toEqual([false, 'unknown'])
})

test('[HD11, HD14] a copy of the folder waits for the lease of the original', async () => {
  const settings = { leaseMs: 9_000 }
  const original = await running({}, settings)
  const copy = start({ timeline: 'first' }, original.folder.record, settings)
  expect([await msUntilClaim(copy), copy.claim.state, copy.folder.reclaims]).toEqual([11_000, 'hold', 0])
})

test('[HD11] only observed silence ends the wait, but a release or the same folder needs none', async () => {
  const crashed = await running()
  const restarted = start({ timeline: 'first' }, crashed.folder.record)
  expect(await msUntilClaim(restarted)).toBe(0)
  const successor = start()
  await successor.step()
  nowMs += 3_600_000
  expect(await successor.step()).toBe('wait')
  await restarted.step()
  expect(await msUntilClaim(successor)).toBe(7_000)
  await successor.claim.release(true)
  expect(await msUntilClaim(start())).toBe(0)
})

test('[HD12] a new request beside an active writer is a side timeline, unless that writer has the same request', async () => {
  const writer = await running({ requests: ['old'] }, { handover: true })
  const [novel, leftover] = [start({ requests: ['new'] }), start({ requests: ['old'] })]
  for (const process of [novel, leftover, writer]) await process.step()
  expect([await novel.step(), await leftover.step()]).toEqual(['side', 'wait'])
  expect(writer.claim.head.successor).toBeUndefined()
  await writer.claim.release(true)
  expect(await start({ timeline: 'started empty' }).step()).toBe('side')
})

test('[HD15] a handover transfers the claim, which returns if the successor stores nothing', async () => {
  const writer = await running({}, { handover: true })
  const successor = start({}, emptyRecord, { handover: true })
  expect([await successor.step(), await writer.publish(2)]).toEqual(['wait', true])
  await writer.claim.release(true)
  expect([await start().step(), await successor.step(), await writer.step()]).toEqual([
    'wait',
    'hold',
    'wait',
  ])
  expect(successor.claim.predecessor).toMatchObject({ isComplete: true, point: { segments: 2 } })
  expect([await msUntilClaim(writer), writer.claim.state]).toEqual([14_000, 'hold'])
  expect([writer.folder.reclaims, successor.folder.reclaims]).toEqual([1, 0])
})

test.each([
  [{ handover: true }, true],
  [{ leaseMs: 9_000 }, false],
])('[HD23] a new request with %j never becomes a side timeline', async (settings, asks) => {
  const writer = await running({}, { handover: true })
  const recovery = start({ requests: ['new'] }, emptyRecord, settings)
  for (const process of [recovery, writer, recovery, writer]) await process.step()
  expect([await recovery.step(), recovery.claim.awaitsHandover]).toEqual(['wait', asks])
})

test.each([
  { own: ['a'], other: ['a'], isGranted: true },
  { own: ['a'], other: ['b', 'a'], isGranted: true },
  { own: ['a', 'b'], other: ['b'], isGranted: true },
  { own: [], other: ['b'], isGranted: true },
  { own: ['a'], other: ['b'], isGranted: false },
  { own: ['a'], other: [], isGranted: false },
])('[HD24] a handover from the secrets $own to $other: $isGranted', async ({ own, other, isGranted }) => {
  const writer = await running({}, { handover: true, secrets: own })
  const successor = start({}, emptyRecord, { handover: true, secrets: other })
  await successor.step()
  expect([successor.claim.awaitsHandover, successor.claim.lacksSecret]).toEqual([isGranted, !isGranted])
  await writer.step()
  expect(writer.claim.acceptsSuccessor).toBe(isGranted)
})

test.each(['missing', 'copied'])(
  '[HD24] the writer itself rejects a successor whose proofs are %s',
  async proofs => {
    const { claim } = await running({}, { handover: true, secrets: ['a'] })
    const log = openLog()
    const head = await log.read()
    const own = head.writer as Writer
    await log.append(
      withSuccessor(head, { ...own, id: 'other', proofs: proofs === 'copied' ? own.proofs : undefined }),
    )
    await claim.release(true)
    expect(claim.head.writer?.id).toBeUndefined()
  },
)

test('[HD28] a successor accepts the offer of the writer at its next step', async () => {
  const writer = await running({}, { handover: true })
  const successor = start({}, emptyRecord, { handover: true })
  const states = []
  for (const act of [successor.step, () => writer.claim.offerHandover(), writer.step, successor.step]) {
    await act()
    await writer.claim.read()
    states.push(writer.claim.head.successor?.handover)
  }
  expect(states).toEqual(['requested', 'offered', 'offered', 'accepted'])
})

test('[HD2] a full backup replaces a restore point only if it is ahead of it', async () => {
  const { claim } = await running({}, { leaseMs: 9_000 })
  for (const [kv, file] of [
    [1, 'p1'],
    [2, 'full'],
  ] as const) {
    await claim.publish({ file: 'full', segments: 0, atMs: 0, slots: { kv }, checksums: {} })
    expect(claim.head).toMatchObject({ point: { file }, isLeased: true })
  }
})

/** A platform restarts a release that crashes as soon as it has the claim, with or without a first point. */
async function crashLoop(restartMs: number, storesPoint: boolean) {
  const settings = { leaseMs: 10_000, handover: true }
  const launch = () => start({}, emptyRecord, settings)
  let survivor = await running({}, settings)
  let release: ReturnType<typeof start> | undefined
  let [launchAtMs, servedMs, takeovers, slot] = [0, 0, 0, 1]
  for (; nowMs < 1_800_000; nowMs += 500) {
    if (nowMs >= launchAtMs) release ??= launch()
    if ((await release?.step()) === 'hold') {
      release?.restore()
      if (storesPoint) await release?.publish(++slot)
      release = undefined
      launchAtMs = nowMs + restartMs
      takeovers++
    }
    const state = await survivor.step()
    if (state === 'stale' && survivor.claim.activity === 'silent') survivor = launch()
    if (state !== 'hold') continue
    if (survivor.data.isEmpty) {
      survivor.restore()
      await survivor.publish(++slot)
    }
    servedMs += 500
    if (survivor.claim.head.successor) await survivor.claim.release(true)
  }
  return { share: servedMs / nowMs, takeovers }
}

test.each([
  [1_000, false],
  [10_000, false],
  [20_000, false],
  [1_000, true],
  [10_000, true],
  [20_000, true],
])(
  '[HD29, HD30] the survivor serves beside a release that restarts after %i ms (first point: %s)',
  async (...loop) => {
    const { share, takeovers } = await crashLoop(...loop)
    expect(share).toBeGreaterThan(0.8)
    expect(takeovers, 'the release still gets its turns').toBeGreaterThan(5)
  },
)

test('[HD29, HD30] one failure delays neither a later release, nor a restart without a survivor', async () => {
  const settings = { leaseMs: 10_000, handover: true }
  const survivor = await running({}, settings)
  await start({}, emptyRecord, settings).step()
  await survivor.step()
  await survivor.claim.release(true)
  expect(await msUntilClaim(start({}, emptyRecord, settings))).toBe(12_000)
  expect(await msUntilClaim(survivor)).toBe(24_000)
  const corrected = start({}, emptyRecord, settings)
  await corrected.step()
  expect([corrected.claim.awaitsHandover, corrected.claim.head.backoff?.failures]).toEqual([true, 1])
  nowMs += 600_000
  await survivor.step()
  expect(survivor.claim.head.backoff).toBeUndefined()
})

test('[HD30] the backoff ends when the writer that it protects stops', async () => {
  const settings = { leaseMs: 10_000, handover: true }
  const survivor = await running({}, settings)
  for (let failures = 0; failures < 2; failures++) {
    await start({}, emptyRecord, settings).step()
    await survivor.step()
    await survivor.claim.release(true)
    await msUntilClaim(survivor)
  }
  expect(survivor.claim.head.backoff).toEqual({ failures: 2, isActive: true })
  await survivor.claim.release(true)
  const corrected = start({}, emptyRecord, settings)
  await corrected.step()
  corrected.restore()
  await corrected.publish(2)
  const next = start({}, emptyRecord, settings)
  await next.step()
  expect([next.claim.awaitsHandover, next.claim.head.backoff?.failures]).toEqual([true, 2])
})

test('[TK16] the head lists the tokens of the current timeline, through a successor that stores nothing', async () => {
  const settings = { leaseMs: 9_000 }
  let tokens = { version: 1, enabled: ['kept', 'revoked'] }
  const writer = await running({ tokens: () => tokens }, settings)
  tokens = { version: 2, enabled: ['kept'] }
  await writer.step()
  for (const successor of [
    start({ tokens: () => ({ version: 1, enabled: [] }) }, emptyRecord, settings),
    start({}, emptyRecord, settings),
  ]) {
    await msUntilClaim(successor)
    successor.restore()
    await successor.step()
    expect(successor.claim.head.tokens).toEqual(tokens)
  }
})

test('[HD17] a member that is not ready writes no record', async () => {
  expect([await start({ timeline: 'first', mayClaim: false }).step(), objects.size]).toEqual(['claim', 0])
})

test('[HD2, HD14] under pauses and lost responses, leases never overlap and stored points are kept', async () => {
  const leaseMs = 9_000
  const outage = new Error('outage')
  let takeovers = 0
  for (let seed = 1; seed <= 6; seed++) {
    const random = seededRandom(seed)
    const pending: { atMs: number; resume(): void }[] = []
    objects.clear()
    intercept = async () => {
      const atMs = nowMs + (random.chance(0.02) ? 40_000 : random.integer(0, 700))
      await new Promise<void>(resume => pending.push({ atMs, resume }))
      if (random.chance(0.005)) throw outage
    }
    const processes = Array.from({ length: 4 }, () => start({}, emptyRecord, { leaseMs }))
    const stored: string[] = []
    const lives = processes.map(async (process, at) => {
      let data = ''
      const turn = async () => {
        if ((await process.step()) !== 'hold') return
        if (process.data.isEmpty) {
          data = process.claim.head.point?.file ?? ''
          takeovers += Math.sign(data.length)
          process.restore()
        }
        data += at
        if (await process.publish(data.length, data)) stored.push(data)
      }
      for (let turns = 0; turns < 60; turns++) await turn().catch(error => expect(error).toBe(outage))
    })
    let maxServing = 0
    do {
      const next = pending.sort((a, b) => b.atMs - a.atMs).pop()
      nowMs = next?.atMs ?? nowMs
      next?.resume()
      await new Promise(setImmediate)
      maxServing = Math.max(maxServing, processes.filter(({ claim }) => claim.ageMs < leaseMs).length)
    } while (pending.length > 0)
    await Promise.all(lives)
    intercept = () => {}
    const current = (await openLog().read()).point?.file ?? ''
    expect({ seed, maxServing, lost: stored.filter(data => !current.startsWith(data)) }).toEqual({
      seed,
      maxServing: 1,
      lost: [],
    })
  }
  expect(takeovers).toBeGreaterThan(3)
})
