import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Finding } from '../verify/finding.ts'
import { worst } from '../verify/finding.ts'
import type { VerifyOptions } from '../verify/verify.ts'
import { CheckScheduler } from './check-scheduler.ts'
import { nodeNow, pollOf } from './node-status.fixture.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const ok: readonly Finding[] = [
  { check: 'replicas', verdict: 'ok', detail: '' },
  { check: 'conservation', verdict: 'ok', detail: '', measures: { money: 'ok', goods: 'ok' } },
  ...['locks', 'rows', 'reads'].map(check => ({ check, verdict: 'ok', detail: '' }) as const),
]
const allOk = { 'replicas equal': 'ok', money: 'ok', goods: 'ok', locks: 'ok', reads: 'ok' }

/** A cluster of which the test sets the last command and the findings. */
function watched() {
  const cluster = { slot: 7, elections: 0, isLed: true, isBusy: false, keys: 3, findings: ok, tookMs: 100 }
  const asked: VerifyOptions[] = []
  let get: (url: string) => Promise<unknown>
  const scheduler = new CheckScheduler({
    get: () => Promise.resolve('an answer'),
    verifyOnline: () => Promise.resolve(cluster.findings),
    async verify(asCluster, options) {
      get = asCluster.get
      asked.push(options)
      await new Promise(resolve => setTimeout(resolve, cluster.tookMs))
      const { findings } = cluster
      return { findings, verdict: worst(findings), looks: 1, tookMs: cluster.tookMs }
    },
  })
  type Digests = Partial<Record<'n1' | 'n2' | 'n3', Record<number, number>>>
  const look = (digests: Digests = {}, silent: readonly string[] = []) => {
    const { slot: commands, elections, keys } = cluster
    const slot = commands + elections
    const nodes = (['n1', 'n2', 'n3'] as const).map(id => {
      const at = { applied: slot, chosen: slot, commands, keys, ballot: `${elections}` }
      const own = {
        ...at,
        ...(!cluster.isLed && { role: 'follower' as const }),
        digests: digests[id] ?? { [slot]: slot },
      }
      return [id, silent.includes(id) ? undefined : nodeNow(id, { member: own })] as const
    })
    return scheduler.look(pollOf(Object.fromEntries(nodes)).nodes)
  }
  const watch = async (seconds: number) => {
    for (let quarter = 0; quarter < 4 * seconds; quarter++) {
      if (cluster.isBusy) cluster.slot++
      look()
      await vi.advanceTimersByTimeAsync(250)
    }
    return look()
  }
  return { scheduler, cluster, asked, ask: () => get('http://n1/'), look, watch }
}

test('an idle cluster is checked once, and again after something has moved', async () => {
  const { cluster, asked, watch } = watched()
  expect((await watch(5)).checks.money).toBe('unknown')
  expect(asked).toEqual([])
  expect(await watch(2)).toMatchObject({ checks: allOk, atMs: Date.now() - 900 })
  expect(asked).toEqual([{ patienceMs: 0, rows: true, stillForMs: 6_000 }])
  await watch(60)
  expect(asked).toHaveLength(1)
  cluster.slot++
  await watch(7)
  expect(asked).toHaveLength(2)
})

test('elections and silent moments do not disturb a check, and a node that comes back calls for one', async () => {
  const { cluster, asked, look, watch } = watched()
  await watch(5)
  cluster.elections++
  look({}, ['n3'])
  expect((await watch(2)).checks).toEqual(allOk)
  await watch(25)
  expect(asked).toHaveLength(1)
  look({}, ['n3'])
  await watch(1)
  expect(asked).toHaveLength(2)
})

test('a new leader has its whole time to finish what was left', async () => {
  const { cluster, asked, watch } = watched()
  await watch(5)
  cluster.elections++
  await watch(2)
  expect(asked).toMatchObject([{ stillForMs: 1_000 }])
})

test('time without a leader does not count, although one may be elected during the check', async () => {
  const { cluster, asked, watch } = watched()
  cluster.isLed = false
  await watch(7)
  expect(asked).toMatchObject([{ stillForMs: 0 }])
})

test('a check that is inconclusive leaves a violation its counterexample and its moment', async () => {
  const { cluster, asked, watch } = watched()
  cluster.findings = [
    { check: 'conservation', verdict: 'violated', detail: '1 missing', measures: { money: 'violated' } },
  ]
  const { checks, detail, violatedMs } = await watch(8)
  expect(detail).toBe('1 missing')
  cluster.findings = [{ check: 'conservation', verdict: 'unknown', detail: 'stock.0 has no leader' }]
  cluster.slot++
  expect(await watch(25)).toMatchObject({ checks, detail, violatedMs })
  expect(asked).toHaveLength(2)
})

test('a large cluster is checked rarely, and without its rows', async () => {
  const { cluster, asked, watch } = watched()
  Object.assign(cluster, { keys: 2_000_000, tookMs: 5_000 })
  await watch(12)
  expect(asked).toMatchObject([{ rows: false }])
  cluster.slot++
  await watch(20)
  expect(asked).toHaveLength(1)
  await watch(10)
  expect(asked).toHaveLength(2)
})

test('a check that requests interrupted changes nothing', async () => {
  const { cluster, asked, watch } = watched()
  const { comparedMs: _, ...before } = await watch(8)
  const findings: Finding[] = [
    { check: 'conservation', verdict: 'unknown', detail: 'the cluster is not idle' },
  ]
  Object.assign(cluster, { slot: 8, findings, tookMs: 2_000 })
  while (asked.length < 2) await watch(1)
  cluster.slot++
  const { comparedMs, ...after } = await watch(3)
  expect(after).toEqual({ ...before, unchecked: 2 })
  expect(comparedMs).toBe(Date.now())
})

test('it says when all was last checked, and how much has happened since', async () => {
  const { cluster, watch } = watched()
  const first = await watch(8)
  expect(first).not.toHaveProperty('unchecked')
  const findings: Finding[] = [{ check: 'replicas', verdict: 'unknown', detail: 'n3 does not respond' }]
  Object.assign(cluster, { slot: 12, findings })
  const second = await watch(30)
  expect(second).toMatchObject({ atMs: first.atMs, checks: allOk, unchecked: 5 })
  cluster.findings = ok
  cluster.slot++
  const third = await watch(30)
  expect(third.atMs).toBeGreaterThan(first.atMs ?? 0)
  expect(third).not.toHaveProperty('unchecked')
})

test('a check ends as soon as the cluster works again', async () => {
  const { cluster, asked, ask, watch } = watched()
  cluster.tookMs = 5_000
  while (asked.length < 1) await watch(1)
  await expect(ask()).resolves.toBe('an answer')
  cluster.slot++
  await watch(1)
  await expect(ask()).rejects.toThrow('the cluster is not idle')
})

test('a check that has nothing to judge stays unknown', async () => {
  const { cluster, watch } = watched()
  cluster.findings = ok.map(one => (one.check === 'conservation' ? { ...one, measures: {} } : one))
  expect((await watch(8)).checks).toEqual({ ...allOk, money: 'unknown', goods: 'unknown' })
})

test('a failed check reports the counterexample and its moment, until it passes again', async () => {
  const { cluster, watch } = watched()
  const detail = 'money: 100 in − 0 out = 100, but 90 held (10 missing)'
  cluster.findings = [
    { check: 'conservation', verdict: 'violated', detail, measures: { money: 'violated', goods: 'ok' } },
  ]
  const found = await watch(8)
  expect(found).toMatchObject({ checks: { money: 'violated', goods: 'ok' }, detail })
  cluster.slot++
  expect((await watch(25)).violatedMs).toBe(found.violatedMs)
  Object.assign(cluster, { slot: 20, findings: ok })
  expect(await watch(30)).not.toHaveProperty('violatedMs')
})

test('logs that differ at a common slot are a violation, also under load', () => {
  const { cluster, look } = watched()
  expect(look().comparedMs).toBe(Date.now())
  cluster.slot = 9
  const found = look({ n2: { 8: 8, 4: 5 }, n3: { 8: 80, 4: 4 }, n1: { 9: 9, 8: 8, 4: 4 } })
  expect(found).toMatchObject({
    checks: { 'replicas equal': 'violated' },
    violatedMs: Date.now(),
    detail: 'the logs of kv.0 on n1 and n3 differ at or before slot 8',
  })
  // The member that differs is too far behind to be compared.
  expect(look({ n3: { 1: 1 } }).checks['replicas equal']).toBe('violated')
  expect(look().checks['replicas equal']).toBe('unknown')
})

test('under steady traffic, a check runs once a minute, finds a divergence, and passes after a repair', async () => {
  const { cluster, asked, watch } = watched()
  cluster.isBusy = true
  const first = await watch(16)
  expect(first).toMatchObject({ checks: allOk, atMs: Date.now() - 1_000 })
  cluster.findings = [{ check: 'replicas', verdict: 'violated', detail: 'their states differ' }]
  expect((await watch(58)).checks).toEqual(allOk)
  expect(await watch(2)).toMatchObject({ checks: { 'replicas equal': 'violated' }, atMs: first.atMs })
  cluster.findings = ok
  expect(await watch(60)).not.toHaveProperty('violatedMs')
  expect(asked).toEqual([])
  cluster.isBusy = false
  await watch(7)
  expect(asked).toHaveLength(1)
})

test('a check under traffic keeps a violation that it cannot examine', async () => {
  const { cluster, watch } = watched()
  cluster.findings = [{ check: 'locks', verdict: 'violated', detail: 'an orphaned lock' }]
  await watch(8)
  Object.assign(cluster, { isBusy: true, findings: ok.slice(0, 2) })
  expect(await watch(20)).toMatchObject({
    checks: { locks: 'violated', money: 'ok' },
    detail: 'an orphaned lock',
  })
})

test.each([false, true])('without a viewer, a violation is found within an hour (busy: %s)', async isBusy => {
  const { scheduler, cluster, look } = watched()
  const errors: unknown[] = []
  let looks = 0
  cluster.findings = [{ check: 'replicas', verdict: 'violated', detail: 'their states differ' }]
  void scheduler.runUnattended(
    async () => {
      if (++looks === 1) throw new Error('no response')
      if (isBusy) cluster.slot++
      look()
    },
    error => errors.push(error),
  )
  await vi.advanceTimersByTimeAsync(59 * 60_000)
  expect(looks).toBe(0)
  await vi.advanceTimersByTimeAsync(30 * 60_000)
  expect(scheduler.hasFailed).toBe(true)
  expect(errors).toHaveLength(1)
  expect(looks).toBeLessThan(60)
})

test('a recorded mismatch is checked again without new commands, until it is cleared', async () => {
  let verdict: Finding['verdict'] = 'violated'
  const now: { mismatch?: { id: string; detail: string; sinceMs: number } | undefined } = {}
  const findings = (): Finding[] => [{ check: 'replicas', verdict, detail: 'kv.0' }]
  const send = async (method: string) => {
    now.mismatch = method === 'PUT' ? { id: 'a', detail: 'kv.0', sinceMs: 0 } : undefined
    return new Response()
  }
  const scheduler = new CheckScheduler({
    get: () => Promise.resolve(),
    recording: { send, warn: expect.unreachable },
    verifyOnline: async () => findings(),
    verify: async () => ({ findings: findings(), verdict, looks: 1, tookMs: 0 }),
  })
  const failsAfter = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      await vi.advanceTimersByTimeAsync(1_000)
      scheduler.look(pollOf({ n1: nodeNow('n1', { now }) }).nodes)
    }
    return [scheduler.hasFailed, now.mismatch !== undefined]
  }
  expect(await failsAfter(10)).toEqual([true, true])
  // As after `synod verify`.
  now.mismatch = undefined
  expect(await failsAfter(1)).toEqual([false, false])
  expect(await failsAfter(30)).toEqual([true, true])
  verdict = 'ok'
  expect(await failsAfter(70)).toEqual([false, false])
})
