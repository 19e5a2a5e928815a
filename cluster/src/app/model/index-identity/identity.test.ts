import { createHash } from 'node:crypto'
import { afterEach, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { RemoteClient } from '../../groups/remote/client.ts'
import { Account, accountWith, deploy, numbered, open } from '../../queries/deployments.fixture.ts'
import { ScanCounters, scanMetric } from '../../replica/scan-reports.ts'
import { storedFingerprint } from './identity.ts'

afterEach(() => void vi.restoreAllMocks())

const indexed = (code: string, t?: number, id?: string): typeof Account =>
  accountWith({ index: { balance: new Function('t', `return ${code}`)(t) }, indexIds: id && { balance: id } })
const guarded = (name: string): string => `${name} => { try { return ${name}.balance * t } finally {} }`
const scansOf = (members: readonly Application[]) =>
  scanMetric(members.flatMap(({ wiring }) => wiring.groups.all)).samples

test.each([
  [
    '[OQ15] a minified function',
    indexed('row => { return row.balance * t }', 2),
    indexed('e=>2*e.balance'),
    undefined,
  ],
  ['[OQ15] another constant', indexed('e=>e.balance*t', 3), indexed('e=>e.balance*t', 2), 'index_differs'],
  ['[OQ16] the same text', indexed(guarded('e'), 2), indexed(guarded('e'), 2), undefined],
  ['[OQ16] another text', indexed(guarded('row'), 2), indexed(guarded('e'), 2), 'index_differs'],
  ['[OQ17] the same ID', indexed(guarded('row'), 2, 'a'), indexed(guarded('e'), 2, 'a'), undefined],
  ['[OQ17] a first ID', indexed(guarded('e'), 2), indexed(guarded('e'), 2, 'a'), undefined],
  ['[OQ17] another ID', indexed(guarded('e'), 2, 'a'), indexed(guarded('e'), 2, 'b'), 'index_differs'],
  ['a new index', accountWith({ index: {} }), indexed('e=>2*e.balance'), 'index_missing'],
])('[OQ18] %s in a client gives right results, and any scan is reported', (_, Theirs, Own, cause) =>
  deploy({ actors: [Theirs] }, async ({ members, connect }) => {
    const logger = vi.fn()
    const app = connect({ actors: [Own], logger })
    await app.get(Own, 'a').add(1)
    expect(await app.find(Own, 'balance', 2)).toHaveLength(1)
    expect(await app.transaction(async tx => (await tx.take(Own, 'balance', 2))?.key)).toBe('a')
    expect(logger.mock.calls.map(([, , fields]) => fields.cause)).toEqual(cause ? [cause] : [])
    expect(scansOf(members).flatMap(({ labels, value }) => Array(value).fill(labels?.cause))).toEqual(
      cause ? [cause, cause] : [],
    )
  }),
)

test('[OQ16] without an identity, as from 0.3.0, a member compares the source text', () =>
  deploy({}, async ({ members, connect }) => {
    const { round } = RemoteClient.prototype
    vi.spyOn(RemoteClient.prototype, 'round').mockImplementation(function (
      this: RemoteClient,
      group,
      question,
      options,
    ) {
      const text = JSON.stringify(question, (name, value) =>
        ['identity', 'counters', 'scan'].includes(name) ? undefined : value,
      )
      return round.call(this, group, JSON.parse(text), options)
    })
    await open(members[0], ['a'])
    for (const Type of [Account, indexed('e=>e.balance')])
      expect(await connect({ actors: [Type] }).find(Type, 'balance', 1)).toHaveLength(1)
    expect(scansOf(members)).toMatchObject([{ labels: { cause: 'old_release' }, value: 1 }])
  }))

test('[OQ9] a replica keeps its index for a minified definition, and rebuilds it for another constant', () =>
  deploy({}, async ({ members: [app] }) => {
    await open(app, numbered('', 3))
    const [{ feed, indexes }] = app.wiring.groups.all
    const rebuilds = async (Type: typeof Account): Promise<boolean> => {
      app.wiring.define([Type])
      feed.definitions.define(Type)
      const isBuilding = indexes.isBuilding(Type, 'balance')
      await app.find(Type, 'balance', 1)
      return isBuilding
    }
    const state = new Function('return()=>({balance:0,note:``})')()
    expect(await rebuilds(accountWith({ ...indexed('e=>e.balance').definition, state }))).toBe(false)
    expect(await rebuilds(indexed('e=>e.balance*t', 2))).toBe(true)
    expect(await rebuilds(indexed('e=>e.balance*t', 3))).toBe(true)
  }))

test('[OQ9] an index that 0.3.0 has stored is kept only for the same source text', () => {
  const { index, state } = Account.definition
  const parts = [index?.balance, 1, 1, undefined, state, 1].map(String)
  const stored = createHash('sha256').update(JSON.stringify(parts)).digest('base64url')
  expect(
    [Account, indexed('e=>e.note')].map(Type => storedFingerprint(Type, 'balance').accepts(stored)),
  ).toEqual([true, false])
})

test('[OQ17] invalid IDs are rejected', () => {
  expect(() => accountWith({ indexIds: { balanse: 'a' } })).toThrow('did you mean "balance"')
  expect(() => accountWith({ indexIds: { balance: 1 } })).toThrow('must be a string')
  expect(() => accountWith({ indexIds: 'a' })).toThrow('must be an object')
})

test('[OQ18] the metric has a bounded number of series', () => {
  const counters = new ScanCounters()
  for (const type of numbered('t', 300)) counters.count(type, { index: 'a', cause: 'index_missing' })
  expect([counters.samples.length, counters.samples.at(-1)?.value]).toEqual([201, 100])
})
