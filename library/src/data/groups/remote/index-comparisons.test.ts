/** Index functions with one identity and different texts, in types that have more rows than the first page of a comparison. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { Application } from '../../../application/application.ts'
import { actor, Unavailable, UniqueViolation, unique } from '../../../index.ts'
import { start } from '../../calls/profiles.fixture.ts'
import { type Deployment, deploy, numbered } from '../../queries/deployments.fixture.ts'
import { scanMetric } from '../../replica/scan-reports.ts'
import { RemoteClient } from './client.ts'
import { comparisonLimits, noteAgreement } from './compared-rows.ts'

const limits = { ...comparisonLimits }
beforeEach(() => void Object.assign(comparisonLimits, { rows: 2 }))
afterEach(() => {
  vi.restoreAllMocks()
  Object.assign(comparisonLimits, limits)
})

const users = (name: (user: { name: string }) => string) =>
  actor({ type: 'users', state: () => ({ name: '' }), index: { name: unique(name) } })
type User = ReturnType<typeof users>
const original = (): User => users(user => user.name)
const minified = (): User => users(u => u.name)
const edited = (): User => users(user => user.name.toLowerCase())

/** Only the last actor shows the edit. */
async function fill(app: Application, type: User): Promise<void> {
  await app.transaction(tx =>
    Promise.all(numbered('a', 100).map(name => tx.get(type, name).create({ name }))),
  )
  await app.get(type, 'z').create({ name: 'Zoe' })
}

/** Counts the pages of comparisons. `change` can delay or replace the response. */
function watchPages(change = async (response: object): Promise<object> => response): { count: number } {
  const pages = { count: 0 }
  const { round } = RemoteClient.prototype
  vi.spyOn(RemoteClient.prototype, 'round').mockImplementation(async function (this: RemoteClient, ...call) {
    const response = await round.apply(this, call)
    if (call[1].type !== 'indexedRows' || response === undefined) return response
    pages.count++
    return (await change(response)) as typeof response
  })
  return pages
}

function countIn({ connect }: Deployment, type: User, name: string): Promise<number> {
  return connect({ actors: [type] }).count(type, 'name', name)
}

describe.each([undefined, 3])('with replicas: %s', replicas => {
  test.each(['client', 'member'])(
    '[OQ64] the edited function of a %s finds the last row, and admits no duplicate',
    role => {
      const [Old, New] = [original(), edited()]
      return deploy({ actors: [Old], replicas }, async ({ members, connect }) => {
        await fill(members[0], Old)
        const apps = role === 'client' ? [connect({ actors: [New] })] : members
        for (const app of apps) {
          if (role === 'member') await start(app, New)
          expect(await app.count(New, 'name', 'zoe')).toBe(1)
          await expect(app.get(New, 'y').create({ name: 'zoe' })).rejects.toThrow(UniqueViolation)
          if (role === 'member') await start(app, Old)
        }
      })
    },
  )

  test('[OQ64] another text with the same values uses the index, and is compared once for each member', () => {
    const Old = original()
    return deploy({ actors: [Old], replicas }, async deployment => {
      const { members, connect } = deployment
      await fill(members[0], Old)
      const pages = watchPages()
      const groups = members[0].wiring.groups.all.length
      const Same = minified()
      const client = connect({ actors: [Same] })
      const pagesOf = async (count: () => Promise<number>): Promise<number> => {
        pages.count = 0
        expect(await count()).toBe(1)
        return pages.count
      }
      const query = (): Promise<number> => client.count(Same, 'name', 'Zoe')
      expect(await pagesOf(() => countIn(deployment, original(), 'Zoe'))).toBe(groups)
      expect(await pagesOf(query)).toBeGreaterThan(50)
      expect(await pagesOf(query)).toBe(0)
      for (const member of members) await start(member, original())
      expect(await pagesOf(query)).toBeLessThanOrEqual(2 * groups)
      expect(members.flatMap(({ wiring }) => scanMetric(wiring.groups.all).samples)).toEqual([])
    })
  })
})

test.each([
  ['agrees', minified, 'Zoe'],
  ['differs', edited, 'zoe'],
])('[OQ64] the member remembers how far it has compared a text that %s', (_, define, name) => {
  const Old = original()
  return deploy({ actors: [Old] }, async deployment => {
    const { members } = deployment
    await fill(members[0], Old)
    const pages = watchPages()
    const counts: number[] = []
    for (let clients = 0; clients < 2 * members.length; clients++) {
      pages.count = 0
      expect(await countIn(deployment, define(), name)).toBe(1)
      counts.push(pages.count)
    }
    expect(counts.filter(count => count > 2).length).toBeLessThanOrEqual(members.length)
  })
})

test('[OQ64] the rows decide for each client, also if another one had the same text', () => {
  const Old = original()
  const folding = (fold: (name: string) => string): User => users(user => fold(user.name))
  return deploy({ actors: [Old] }, async deployment => {
    const { members } = deployment
    await fill(members[0], Old)
    const scans = () => JSON.stringify(members.map(({ wiring }) => scanMetric(wiring.groups.all).samples))
    for (const _ of members)
      expect(
        await countIn(
          deployment,
          folding(name => name.toLowerCase()),
          'zoe',
        ),
      ).toBe(1)
    const before = scans()
    for (const _ of members) expect(await countIn(deployment, folding(String), 'Zoe')).toBe(1)
    expect(scans()).toBe(before)
    expect(
      await countIn(
        deployment,
        folding(name => name.toUpperCase()),
        'A1050',
      ),
    ).toBe(1)
  })
})

test('[OQ64] a query ends at its deadline, and the comparison continues', () => {
  const [Old, Same] = [original(), minified()]
  return deploy({ actors: [Old] }, async ({ members, connect, environment }) => {
    await fill(members[0], Old)
    const pages = watchPages(response => environment.sleep(200).then(() => response))
    const client = connect({ actors: [Same], deadlineMs: 2_000 })
    const error = await client.count(Same, 'name', 'Zoe').catch((thrown: unknown) => thrown)
    expect(error).toBeInstanceOf(Unavailable)
    expect(String(error)).toContain('is being compared')
    expect(pages.count).toBeLessThan(20)
    await environment.sleep(12_000)
    expect(pages.count).toBe(51)
    expect(await client.count(Same, 'name', 'Zoe')).toBe(1)
    expect(pages.count).toBe(51)
  })
})

test('[OQ64] the rows that have agreed with one definition do not count for the next', () => {
  const Old = original()
  return deploy({ actors: [Old] }, async deployment => {
    const { members } = deployment
    await fill(members[0], Old)
    await members[0].get(Old, 'z').delete()
    await members[0].get(Old, 'a1010x').create({ name: 'Ann' })
    const pages = watchPages(async response => {
      if (pages.count === 20) for (const member of members) await start(member, edited())
      return response
    })
    expect(await countIn(deployment, minified(), 'a1000')).toBe(1)
    for (const _ of numbered('client', 10)) expect(await countIn(deployment, minified(), 'Ann')).toBe(1)
  })
})

test('[OQ64] a member that reports no text is compared on the first page', () => {
  const Old = original()
  return deploy({ actors: [Old] }, async deployment => {
    await fill(deployment.members[0], Old)
    const pages = watchPages(async response => ({ ...response, textHash: undefined }))
    expect(await countIn(deployment, minified(), 'Zoe')).toBe(1)
    expect(pages.count).toBe(1)
  })
})

test('[OQ64] a process forgets the least recently used comparison, and remembers no oversized row', () => {
  comparisonLimits.remembered = 2
  const index = { actor: original(), index: 'name' }
  const note = (text: number, row: string): string =>
    noteAgreement({ name: 'app.0' } as never, index, text, row)
  for (const text of [1, 2, 1, 3]) note(text, 'm')
  expect([1, 3, 2].map(text => note(text, 'a'))).toEqual(['m', 'm', 'a'])
  note(4, 'z'.repeat(10_000))
  expect(note(4, 'a')).toBe('a')
})

test('[UQ15] a difference in one group marks the constraint, whichever group responds last', async () => {
  for (const key of ['z1', 'z2', 'z3', 'z4']) {
    const [Old, New] = [original(), edited()]
    await deploy({ actors: [Old], replicas: 3 }, async ({ members: [app], connect }) => {
      await app.get(Old, key).create({ name: 'Zoe' })
      await connect({ actors: [New] })
        .get(New, 'y')
        .create({ name: 'yan' })
      expect(await app.constraints.list(), key).toMatchObject([{ state: 'pending' }])
    })
  }
})
