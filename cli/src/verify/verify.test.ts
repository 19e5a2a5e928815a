import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ShardMap } from '@synod/actors'
import { expect, onTestFinished, test, vi } from 'vitest'
import { atRest, holding, member, view } from './audit.fixture.ts'
import { checkConservation } from './conservation.ts'
import { worst } from './finding.ts'
import { verifyHistory, verifyLines } from './history-file.ts'
import { checkLocks, orphanedAfterMs } from './locks.ts'
import { checkLogs, checkReplicas } from './replicas.ts'
import { checkReadings, checkRows, emptyReading, type Row, readRow } from './shop-data.ts'
import { type Cluster, lookAtLogs, movedBetween } from './snapshot.ts'
import { type Verification, verifyCluster } from './verify.ts'

test('members with equal digests and states agree', () => {
  expect(checkReplicas([view([member('n1'), member('n2'), member('n3')])])).toMatchObject({ verdict: 'ok' })
})

test('a log that differs at any common slot is a violation, even between lagging replicas', () => {
  const other = member('n2', {
    applied: 6,
    digest: 601,
    digests: [
      [5, 555],
      [6, 601],
    ],
  })
  const found = checkReplicas([view([member('n1'), other])])
  expect(found).toMatchObject({ verdict: 'violated', evidence: { n1: 666, n2: 601 } })
  expect(found.detail).toContain('n1 and n2: their logs differ at slot 6')
})

test('a member that does not tell the digest of its last slot differs from nobody', () => {
  const member = (applied: number, digests: object) => ({
    group: 'kv.0',
    member: { applied, commands: 3, digests, keys: 1 },
  })
  const reports = [member(7, { 6: 666, 7: 777 }), member(7, {})]
  const nodes = reports.map((_, at) => ({ id: `n${at + 1}`, url: `http://n${at + 1}` }))
  const get = async (url: string) => ({
    groups: [reports[nodes.findIndex(node => url.startsWith(node.url))]],
  })
  const map = { groups: { 'kv.0': { group: 'kv.0', members: nodes.map(({ id }) => id) } } }
  return lookAtLogs({ nodes, get }, map as unknown as ShardMap).then(views => {
    expect(checkLogs(views)).toMatchObject({ verdict: 'ok' })
  })
})

test('states that differ after the same slot are a violation', () => {
  const found = checkReplicas([view([member('n1'), member('n2'), member('n3', { stateHash: 'bb' })])])
  expect(found).toMatchObject({ verdict: 'violated' })
  expect(found.detail).toContain('n1 and n3: their states differ after the same slot 7')
})

test.each([
  ['baa', /slot 7 \(one state on n1, another on n2 and n3\)$/],
  ['aabac', /\(one state on n1 and n2 and n4, another on n3, another on n5\)$/],
])('the replicas that agree are named, and none is blamed (%s)', (hashes, detail) => {
  const audits = [...hashes].map((stateHash, at) => member(`n${at + 1}`, { stateHash }))
  expect(checkReplicas([view(audits, { members: audits.map(({ node }) => node) })]).detail).toMatch(detail)
})

test('every group with a mismatch is named', () => {
  const audits = [member('n1'), member('n2', { stateHash: 'other' })]
  const views = ['a.0', 'b.0'].map(group => view(audits, { group }))
  expect(checkReplicas(views).detail).toMatch(/^group a.0 .*; group b.0 /)
})

test('a silent or lagging replica makes the answer unknown', () => {
  const silent = view([member('n1'), member('n2')], { silent: [{ node: 'n3', why: 'refused' }] })
  expect(checkReplicas([silent])).toMatchObject({ verdict: 'unknown', detail: expect.stringContaining('n3') })
  const lagging = view([member('n1'), member('n2', { applied: 6, digest: 666, stateHash: 'old' })])
  expect(checkReplicas([lagging])).toMatchObject({
    verdict: 'unknown',
    detail: expect.stringContaining('slots 6 to 7'),
  })
})

test('sums that moved from one keyspace to another are conserved', () => {
  const views = [
    holding('stock', { goods: 90 }, { goods: { in: 105, out: 5 } }),
    holding('orders', { goods: 10, money: 20 }, {}),
    holding('payment', { money: 30 }, { money: { in: 50, out: 0 } }),
  ]
  expect(checkConservation(views, [])).toMatchObject({
    verdict: 'ok',
    detail: 'goods: 105 in − 5 out = 100 held; money: 50 in − 0 out = 50 held',
  })
})

test('a unit that vanished or appeared from nowhere is a violation', () => {
  const lost = [holding('stock', { goods: 99 }, { goods: { in: 100, out: 0 } })]
  expect(checkConservation(lost, [])).toMatchObject({
    verdict: 'violated',
    detail: expect.stringContaining('(1 missing)'),
  })
  const made = [holding('stock', { goods: 102 }, { goods: { in: 100, out: 0 } })]
  expect(checkConservation(made, [])).toMatchObject({
    verdict: 'violated',
    detail: expect.stringContaining('(2 too many)'),
  })
})

test('sums are exact, however large', () => {
  const most = Number.MAX_SAFE_INTEGER
  const views = (held: string) => [
    holding('payment', { money: most }, { money: { in: '18014398509481985', out: 1 } }),
    holding('orders', { money: held }, {}),
  ]
  expect(checkConservation(views('9007199254740993'), [])).toMatchObject({ verdict: 'ok' })
  expect(checkConservation(views('9007199254740992'), [])).toMatchObject({
    verdict: 'violated',
    detail: 'money: 18014398509481985 in − 1 out = 18014398509481984, but 18014398509481983 held (1 missing)',
  })
})

test('rows that change while they are counted prove nothing, but logs still differ or agree', () => {
  const busy = member('n1', { stateHash: null, audit: null })
  const views = [view([busy, member('n2', { stateHash: null, audit: null }), member('n3')])]
  const unknown = { verdict: 'unknown', detail: 'rows changed during the count in stock.0' }
  expect([checkConservation(views, []), checkLocks(views, 0)]).toEqual([
    expect.objectContaining(unknown),
    expect.objectContaining(unknown),
  ])
  expect(checkReplicas(views).verdict).toBe('unknown')
  expect(checkReplicas([view([busy, member('n2', { digests: [[7, 1]], digest: 1 })])]).verdict).toBe(
    'violated',
  )
})

test('nothing is proved if less than a majority of a group answers', () => {
  const silent = ['n2', 'n3'].map(node => ({ node, why: 'refused' }))
  const alone = [view([member('n1')], { silent })]
  const unknown = { verdict: 'unknown', detail: 'no majority is reachable for stock.0' }
  expect(checkConservation(alone, [])).toMatchObject(unknown)
  expect(checkLocks(alone, 0)).toMatchObject(unknown)
  const detail = 'n2 does not respond (refused); n3 does not respond (refused)'
  expect(checkReplicas(alone)).toMatchObject({ verdict: 'unknown', detail })
  const enough = [view([member('n1'), member('n2')], { silent: silent.slice(1) })]
  expect(checkConservation(enough, [])).toMatchObject({ verdict: 'ok' })
})

test('while commands arrive, sums prove nothing either way', () => {
  const lost = [holding('stock', { goods: 99 }, { goods: { in: 100, out: 0 } })]
  expect(checkConservation(lost, ['stock.0 moved'])).toMatchObject({ verdict: 'unknown' })
})

test('a command between the looks is noticed, whichever member has applied it', () => {
  const at = (commands: number) => new Map([['stock.0', { commands, leading: ['1'] }]])
  const before = at(12)
  expect(movedBetween(before, [view([member('n1'), member('n2')])], before)).toEqual([])
  expect(movedBetween(before, [view([member('n1'), member('n2', { index: 13 })])], before)).toHaveLength(1)
  expect(movedBetween(before, [view([member('n1')])], at(13))).toHaveLength(1)
})

test('a prepared transaction is in progress at first, and orphaned if nothing moves for long', () => {
  const left = [view([member('n1', { audit: { ...atRest, prepared: 1, locks: 2 } })])]
  expect(checkLocks(left, 0)).toMatchObject({ verdict: 'unknown' })
  expect(checkLocks(left, orphanedAfterMs)).toMatchObject({
    verdict: 'violated',
    detail: expect.stringContaining('1 prepared'),
  })
  const reserved = [view([member('n1', { audit: { ...atRest, escrow: { keys: 1, pending: 3 } } })])]
  expect(checkLocks(reserved, orphanedAfterMs)).toMatchObject({ verdict: 'violated' })
  expect(checkLocks([view([member('n1'), member('n2')])], orphanedAfterMs)).toMatchObject({ verdict: 'ok' })
})

function reading(keyspace: string, ...rows: readonly Row[]) {
  const found = emptyReading(keyspace)
  for (const row of rows) readRow(found, row)
  return found
}
const order = (total: number, paid = false) => ({ user: 'u', items: [['i', 2, 5]], total, paid })

test('negative stock or credit and orders that do not add up are violations', () => {
  const sound = [
    reading('stock', { key: '1/count', value: 0 }, { key: '1/price', value: 5 }),
    reading('payment', { key: 'u', value: 0 }),
    reading('orders', { key: 'o', value: order(10) }),
  ]
  expect(checkRows(sound)).toMatchObject({ verdict: 'ok' })
  for (const bad of [
    reading('stock', { key: '1/count', value: -1 }),
    reading('payment', { key: 'u', value: -1 }),
    reading('orders', { key: 'o', value: order(9) }),
  ]) {
    expect(checkRows([...sound, bad])).toMatchObject({ verdict: 'violated' })
  }
})

test('in sum, clients must read exactly what the replicas hold', () => {
  const views = [holding('orders', { goods: 2, money: 10 }, {}, 2)]
  const rows = [
    { key: 'a', value: order(10, true) },
    { key: 'b', value: order(10) },
  ]
  expect(checkReadings([reading('orders', ...rows)], views, [])).toMatchObject({ verdict: 'ok' })
  const unpaid = reading('orders', ...rows.map(({ key }) => ({ key, value: order(10) })))
  expect(checkReadings([unpaid], views, [])).toMatchObject({ verdict: 'violated' })
  expect(checkReadings([unpaid], views, ['moved'])).toMatchObject({ verdict: 'unknown' })
})

test('an empty history and no findings prove nothing', () => {
  expect(verifyLines(['', ''])).toMatchObject({ verdict: 'unknown' })
  expect(worst([])).toBe('unknown')
})

test('the kind of a history is recognised, and violations are found', () => {
  const line = (extra: object) => JSON.stringify({ client: 'a', outcome: 'ok', ...extra })
  const put = line({ op: 'put', key: 'x', value: 1, call: 1, return: 2 })
  const get = (output: number | null) => line({ op: 'get', key: 'x', output, call: 3, return: 4 })
  expect(verifyLines([put, get(1)])).toMatchObject({ check: 'linearizability', verdict: 'ok' })
  expect(verifyLines([put, get(null)])).toMatchObject({ check: 'linearizability', verdict: 'violated' })
  const append = line({ txn: [['append', 'x', 1]], call: 1, return: 2 })
  const read = (list: number[]) => line({ txn: [['r', 'x', list]], call: 3, return: 4 })
  expect(verifyLines([append, read([1])])).toMatchObject({ check: 'serializability', verdict: 'ok' })
  expect(verifyLines([append, read([])])).toMatchObject({ check: 'serializability', verdict: 'violated' })
})

test('a file is read in pieces: no line or letter is lost between them, and an error names its line', () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-history-'))
  try {
    const file = join(folder, 'history.jsonl')
    const value = 'ä→𝄞'.repeat(200)
    const lines = Array.from({ length: 2_000 }, (_, i) =>
      JSON.stringify({
        client: 'a',
        outcome: 'ok',
        key: 'x',
        call: 2 * i,
        return: 2 * i + 1,
        ...(i % 2 === 0 ? { op: 'put', value: value + i } : { op: 'get', output: value + (i - 1) }),
      }),
    )
    writeFileSync(file, `\n${lines.join('\n')}`)
    expect(verifyHistory(file)).toMatchObject({
      verdict: 'ok',
      detail: '2000 operations on 1 registers (2000 ok)',
    })
    writeFileSync(file, `\n${lines.join('\n')}\nnonsense\n`)
    expect(() => verifyHistory(file)).toThrow(/^line 2002: not JSON/)
  } finally {
    rmSync(folder, { recursive: true })
  }
})

/** A cluster of one node and one group. Its command count is the next value of `commands`. */
function fake(
  commands: () => number,
  audit: object,
  lead = () => ({ role: 'leader', ballot: '1' }),
): Cluster {
  const map = { keyspaces: {}, groups: { 'stock.0': { group: 'stock.0', members: ['n1'] } } }
  const answer = (path: string): unknown => {
    if (path === '/admin/map') return map
    if (path === '/admin/groups') return [{ group: 'stock.0', commands: commands(), ...lead() }]
    return member('n1', { index: commands(), audit: { ...atRest, ...audit } })
  }
  return { nodes: [{ id: 'n1', url: '' }], get: url => Promise.resolve(answer(url)) }
}

test('a cluster that never rests is unknown when the time is up, with the reason', async () => {
  let count = 0
  const found = await verifyCluster(
    fake(() => ++count, {}),
    { patienceMs: 0, rows: false },
  )
  expect(found.verdict).toBe('unknown')
  expect(found.findings.find(({ check }) => check === 'conservation')?.detail).toContain('not idle')
})

test('a cluster at rest is proved or refuted at the second look', async () => {
  const options = { patienceMs: 10_000, rows: false }
  expect(
    await verifyCluster(
      fake(() => 5, {}),
      options,
    ),
  ).toMatchObject({ verdict: 'ok', looks: 2 })
  const held = { held: { stock: { goods: 1 } }, tallies: {} }
  expect(
    await verifyCluster(
      fake(() => 5, held),
      options,
    ),
  ).toMatchObject({ verdict: 'violated', looks: 2 })
})

const verdictsOf = ({ findings }: Verification) => findings.map(({ check, verdict }) => `${check} ${verdict}`)

test('without a leader, neither locks nor sums are a violation', async () => {
  const options = { patienceMs: 0, rows: false, stillForMs: orphanedAfterMs }
  const judged = async (audit: object, role: string) =>
    verifyCluster(
      fake(
        () => 5,
        audit,
        () => ({ role, ballot: '1' }),
      ),
      options,
    )
  expect(verdictsOf(await judged({ prepared: 1 }, 'leader'))).toContain('locks violated')
  expect(verdictsOf(await judged({ prepared: 1 }, 'candidate'))).toContain('locks unknown')
  const held = { held: { stock: { goods: 1 } }, tallies: {} }
  expect(verdictsOf(await judged(held, 'leader'))).toContain('conservation violated')
  expect((await judged(held, 'follower')).findings).toContainEqual({
    check: 'conservation',
    verdict: 'unknown',
    detail: 'not idle: stock.0 has no leader',
  })
})

test('the time without a leader does not count against the next one', async () => {
  let lead = { role: 'follower', ballot: '1' }
  const onLook = () => {
    lead = { role: 'leader', ballot: '2' }
  }
  const options = { patienceMs: 1_000, rows: false, stillForMs: orphanedAfterMs, onLook }
  const found = await verifyCluster(
    fake(
      () => 5,
      { prepared: 1 },
      () => lead,
    ),
    options,
  )
  expect(verdictsOf(found)).toContain('locks unknown')
})

test('a read replica is compared with the voters', () => {
  const voters = ['n1', 'n2', 'n3'].map(node => member(node))
  const readReplicas = { audits: [member('n4', { stateHash: 'bb' })], silent: [] }
  expect(checkReplicas([view(voters, { readReplicas })])).toMatchObject({
    verdict: 'violated',
    detail: expect.stringContaining('another on n4'),
  })
})

test('an audit continues over many requests, and a command during a long one leads to a cut', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  let commands = 5
  const { nodes, get } = fake(() => commands, {})
  const slow: Cluster['get'] = async url => {
    if (url.includes('slot=')) throw new Error('equal replicas are scanned only once')
    if (url === '/admin/now') return { groups: [] }
    const cursor = Number(/cursor=(\d+)/.exec(url)?.[1] ?? 0)
    if (!url.includes('/audit/') || cursor === 100) return get(url)
    vi.advanceTimersByTime(2_000)
    commands = 6
    return { cursor: String(cursor + 1) }
  }
  const judgeCut = async () => [{ check: 'cut', verdict: 'ok', detail: '' } as const]
  const found = await verifyCluster({ nodes, get: slow }, { patienceMs: 20_000, rows: false, judgeCut })
  expect(verdictsOf(found)).toEqual(['replicas ok', 'cut ok'])
})
