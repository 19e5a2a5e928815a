import { expect, test, vi } from 'vitest'
import { scanMetric } from '../replica/scan-reports.ts'
import { accountWith, deploy } from './deployments.fixture.ts'

const timesTwo = { index: { balance: ({ balance }: { balance: number }) => 2 * balance } }
const timesThree = { index: { balance: ({ balance }: { balance: number }) => 3 * balance } }

test.each([
  ['the same function', timesTwo, undefined],
  ['another version', { ...timesTwo, indexVersions: { balance: 2 } }, 'index_differs'],
  ['another function', timesThree, 'values_differ'],
  ['no index', { index: {} }, 'index_missing'],
])('[OQ18] a client finds its actors if the members have %s, and each scan is reported', (_, theirs, cause) =>
  deploy({ actors: [accountWith(theirs)] }, async ({ members, connect }) => {
    const [Own, logger] = [accountWith(timesTwo), vi.fn()]
    const app = connect({ actors: [Own], logger })
    await app.get(Own, 'a').add(1)
    expect(await app.find(Own, 'balance', 2)).toHaveLength(1)
    expect(await app.transaction(async tx => (await tx.take(Own, 'balance', 2))?.key)).toBe('a')
    expect(logger.mock.calls.map(([, , fields]) => fields.cause)).toEqual(cause ? [cause] : [])
    const { samples } = scanMetric(members.flatMap(({ wiring }) => wiring.groups.all))
    expect(samples.flatMap(({ labels, value }) => Array(value).fill(labels?.cause))).toEqual(
      cause ? [cause, cause] : [],
    )
  }),
)
