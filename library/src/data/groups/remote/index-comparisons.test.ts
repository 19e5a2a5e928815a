/** Index functions with one identity, in types that have more rows than the first page of a comparison. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { Application } from '../../../application/application.ts'
import { actor, Unavailable, UniqueViolation, unique } from '../../../index.ts'
import { start } from '../../calls/profiles.fixture.ts'
import { type Deployment, deploy, numbered } from '../../queries/deployments.fixture.ts'
import { scanMetric } from '../../replica/scan-reports.ts'
import { RemoteClient } from './client.ts'
import { comparisonLimits } from './index-comparisons.ts'

const limits = { ...comparisonLimits }
beforeEach(() => void Object.assign(comparisonLimits, { rows: 2 }))
afterEach(() => {
  vi.restoreAllMocks()
  Object.assign(comparisonLimits, limits)
})

const users = (name: (user: { name: string }) => string) =>
  actor({ type: 'users', state: () => ({ name: '' }), index: { name: unique(name) } })
type User = ReturnType<typeof users>
/** The edit is in a helper, so both functions have the same text. */
const folding = (fold: (name: string) => string): User => users(user => fold(user.name))
const original = (): User => folding(name => name)
const edited = (): User => folding(name => name.toLowerCase())
const minified = (): User => users(u => u.name)

/** Only the last actor shows the edit. */
async function fill(app: Application, type: User): Promise<void> {
  await app.transaction(tx =>
    Promise.all(numbered('a', 100).map(name => tx.get(type, name).create({ name }))),
  )
  await app.get(type, 'z').create({ name: 'Zoe' })
}

/** Counts the pages of comparisons. `change` can delay or replace the response. */
function watchPages(change = async (response: object): Promise<object | undefined> => response): {
  count: number
} {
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

  test('[OQ64] a function with the same values uses the index, and is compared once', () => {
    const [Old, Same] = [original(), minified()]
    return deploy({ actors: [Old], replicas }, async ({ members, connect }) => {
      await fill(members[0], Old)
      const pages = watchPages()
      const client = connect({ actors: [Same] })
      expect(await client.count(Same, 'name', 'Zoe')).toBe(1)
      const { count } = pages
      expect(count).toBeGreaterThan(50)
      expect(await client.count(Same, 'name', 'Zoe')).toBe(1)
      expect(pages.count).toBe(count)
      expect(members.flatMap(({ wiring }) => scanMetric(wiring.groups.all).samples)).toEqual([])
    })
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
    expect(await countIn(deployment, minified(), 'Ann')).toBe(1)
    expect(pages.count).toBeGreaterThan(20)
  })
})

test('[OQ64] a comparison continues behind its last page after a lost response', () => {
  const Old = original()
  return deploy({ actors: [Old] }, async deployment => {
    await fill(deployment.members[0], Old)
    const pages = watchPages(async response => (pages.count === 20 ? undefined : response))
    expect(await countIn(deployment, minified(), 'Zoe')).toBe(1)
    expect(pages.count).toBe(52)
  })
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
