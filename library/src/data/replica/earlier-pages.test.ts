/** The model of a read as of a position is the same read, made when that position was the present. */
import { seededRandom } from '@synod/runtime/simulation'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, each, range } from '../../index.ts'
import { overrideLimits } from '../../runs/workflows/workflows.fixture.ts'
import type { Actor } from '../model/actors/definition.ts'
import { deploy, numbered } from '../queries/deployments.fixture.ts'
import { findQuery, listQuery, type Query } from '../queries/query.ts'
import { type PageRequest, selectRemotely } from '../queries/remote-selection.ts'
import type { Selection } from '../queries/selection.ts'
import { selectLocally } from '../queries/sources.ts'
import { ChangeStream } from './change-stream.ts'
import { previousRowLimits } from './previous-rows.ts'

const definition = {
  type: 'sales',
  alwaysStore: true,
  state: () => ({ shop: 0, cents: 0, tags: [] as number[], note: '' }),
} as const
const Sale = actor({
  ...definition,
  index: { report: ['shop', 'cents'], tags: each('tags'), cents: sale => sale.cents },
})
/** The members lack this index, so its caller scans. */
const OtherSale = actor({ ...definition, index: { other: ['cents', 'shop'] } })
const caller = { dueAt: Number.POSITIVE_INFINITY }

function requestsOf(query: Query, canFold = false): PageRequest[] {
  const fold = { by: [{ at: 0 }], of: [1] }
  return [
    ...[1, 3, 100].map(limit => ({ limit })),
    ...[1, 7, 13, 20, Number.MAX_SAFE_INTEGER].map(entries => ({ limit: 200, skip: { entries, limit: 2 } })),
    ...(canFold ? [{ limit: 200, skip: { entries: 1_000, limit: 1, fold } }] : []),
  ].map(request => ({ ...request, query, caller }))
}

const find = (of: unknown, index: string, match: unknown, reverse: boolean) =>
  findQuery(of as Actor, index, match, { reverse })
const indexed = [false, true].flatMap(reverse => [
  ...requestsOf(find(Sale, 'report', range({}), reverse), true),
  ...requestsOf(find(Sale, 'report', range({ prefix: [1] }), reverse), true),
  ...requestsOf(find(Sale, 'tags', range({ gte: 2 }), reverse)),
  ...requestsOf(find(Sale, 'cents', 3, reverse)),
  ...['', 'a/'].flatMap(prefix => requestsOf(listQuery(Sale as unknown as Actor, prefix, { reverse }))),
])
const scanned = requestsOf(find(OtherSale, 'other', range({ gte: 2 }), false), true)

/** A replica may decline a skip, and then returns the first rows. */
async function outcomeOf({ items, skipped, folded }: Selection, { skip, limit }: PageRequest) {
  const passed = skipped === undefined ? (skip?.entries ?? 0) : 0
  const page = items.slice(passed, passed + (skip?.limit ?? limit))
  return {
    skipped: skipped ?? Math.min(passed, items.length),
    page: page.map(({ position, result }) => [position, result]),
    folded: await folded,
  }
}

function keepPreviousRows(members: readonly Application[]): void {
  for (const { wiring } of members) wiring.groups.all[0].changeStream.keepsPreviousRows = true
}

test.each([1, 2, 3])('[SN9] a read as of a position equals the read at that position, seed %i', seed =>
  deploy({ actors: [Sale] }, async ({ members, connect, environment }) => {
    const [app] = members
    const random = seededRandom(seed)
    const keys = [...numbered('a/', 25), ...numbered('b', 15)]
    const small = () => random.pick([0, 1, 2, 3, 4])
    const write = (key: string) =>
      app.transaction(async tx => {
        await tx.get(Sale, key).delete()
        if (small() > 0)
          await tx.get(Sale, key).create({ shop: small() % 2, cents: small(), tags: [small(), small()] })
      })
    const [local, { remote, groups }] = [app.wiring.groups.all[0], connect({ actors: [OtherSale] }).wiring]
    const readAll = async (asOf?: number) => {
      const target = {
        group: groups.all[0],
        point: asOf ?? local.changeStream.point,
        isExact: asOf !== undefined,
      }
      const readers = [
        ...indexed.map(request => [request, () => selectLocally(local, request, true, asOf)] as const),
        ...[...indexed, ...scanned].map(
          request => [request, () => selectRemotely(remote, target, request)] as const,
        ),
      ]
      const outcomes = []
      for (const [request, read] of readers) {
        const selection = await read()
        expect(selection.asOf).toBe(asOf)
        outcomes.push(await outcomeOf(selection, request))
      }
      return outcomes
    }
    keepPreviousRows(members)
    for (const key of keys) await write(key)
    for (const writes of [1, 5, 30]) {
      await environment.sleep(100)
      const { point } = local.changeStream
      const expected = await readAll()
      // The second round continues the difference of the first.
      for (const _ of [1, 2]) {
        for (let count = 0; count < writes; count++) await write(random.pick(keys))
        await environment.sleep(100)
        expect(await readAll(point)).toEqual(expected)
      }
    }
  }),
)

test.each([
  ['seeks', Sale, 'report'],
  ['scans', OtherSale, 'other'],
])(
  '[SN9, SN10] a caller that %s in several requests gets one state, whichever of them are of the present',
  (_, of, index) =>
    deploy({ actors: [Sale] }, async ({ members, connect, environment }) => {
      const [app] = members
      const keys = numbered('k', 7)
      keepPreviousRows(members)
      for (const key of keys) await app.get(Sale, key).create({ cents: 1, note: 'x'.repeat(800_000) })
      const { point } = app.wiring.groups.all[0].changeStream
      await app.get(Sale, 'k1000').update({ cents: 2 })
      await app.get(Sale, 'k1006').delete()
      await environment.sleep(100)
      const { remote, groups } = connect({ actors: [OtherSale] }).wiring
      const { replacedSince } = ChangeStream.prototype
      const served = vi.spyOn(ChangeStream.prototype, 'replacedSince')
      onTestFinished(() => served.mockRestore())
      for (const exact of [0, 1, 2, 100]) {
        let responses = 0
        served.mockImplementation(function (this: ChangeStream, ...args) {
          return responses++ < exact ? replacedSince.apply(this, args) : undefined
        })
        const request = { query: find(of, index, range({}), false), limit: 100, caller }
        const { items, asOf } = await selectRemotely(
          remote,
          { group: groups.all[0], point, isExact: true },
          request,
        )
        const cents = items.map(({ result }) =>
          'state' in result ? (result.state as { cents: number }).cents : 0,
        )
        expect([asOf, cents.join('')]).toEqual(exact === 100 ? [point, '1111111'] : [undefined, '111112'])
      }
    }),
)

test('[SN10] a replica that has dropped a previous row responds with the present', () => {
  overrideLimits(previousRowLimits, { maxBytes: 5_000 })
  return deploy({ actors: [Sale] }, async ({ members, environment }) => {
    const [app] = members
    const group = app.wiring.groups.all[0]
    keepPreviousRows(members)
    await app.get(Sale, 'first').create({})
    await environment.sleep(100)
    const { point } = group.changeStream
    const countAfter = async (keys: readonly string[]) => {
      for (const key of keys) await app.get(Sale, key).create({})
      await environment.sleep(100)
      const request = { query: find(Sale, 'report', range({}), false), limit: 100, caller }
      const { size, asOf } = await selectLocally(group, request, true, point)
      return [size, asOf]
    }
    expect(await countAfter(numbered('a', 2))).toEqual([1, point])
    expect(await countAfter(numbered('b', 30))).toEqual([33, undefined])
  })
})
