import { afterEach, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { RemoteClient } from '../groups/remote/client.ts'
import { range } from '../model/indexes/range.ts'
import type { Listing } from '../model/reads.ts'
import { ChangeStream } from '../replica/change-stream.ts'
import { AccessDenied } from '../store/access-errors.ts'
import { Store } from '../store/store.ts'
import { Account, accountWith, deploy, numbered, open, transfer } from './deployments.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const total = (page: Listing<{ balance: number }>): number =>
  page.reduce((sum, { state }) => sum + state.balance, 0)
const Reversed = accountWith({ index: { balance: ({ balance }: { balance: number }) => -balance } })
const { round } = RemoteClient.prototype
const { scan } = Store.prototype

/** Commits after every request for rows. */
function interleave(write: () => Promise<unknown>): void {
  vi.spyOn(Store.prototype, 'scan').mockImplementation(function (this: Store, ...args) {
    return scan.apply(this, args).finally(write)
  })
  vi.spyOn(RemoteClient.prototype, 'round').mockImplementation(function (this: RemoteClient, ...args) {
    return round.apply(this, args).finally(() => args[1].type === 'page' && write())
  })
}

test.each([
  ['many rows', 1_010, 0, undefined],
  ['large states', 12, 500_000, undefined],
  ['large states in a partition', 12, 500_000, 3],
])('[OQ19] a page of %s shows whole transactions under continuous writes', (_, count, bytes, replicas) =>
  deploy({ replicas }, async ({ members: [member, writer], connect }) => {
    const keys = numbered('a/', count)
    await open(writer, keys, 'x'.repeat(bytes))
    interleave(() => transfer(writer, 'a/1000', keys.at(-1) as string))
    for (const app of [member, connect()]) {
      expect(total(await app.list(Account, 'a/'))).toBe(count)
      expect(total(await app.list(Account, 'a/', { maxAgeMs: 0, limit: 2_000 }))).toBe(count)
      expect(total(await app.list(Account, '', { reverse: true }))).toBe(count)
      expect(total(await app.find(Account, 'balance', range({})))).toBe(count)
    }
    expect(total(await connect({ actors: [Reversed] }).find(Reversed, 'balance', range({})))).toBe(count)
  }),
)

test('[OQ19] a read restarts if the changes between its requests are lost', () =>
  deploy({}, async ({ members: [writer], connect }) => {
    await open(writer, numbered('a/', 12), 'x'.repeat(500_000))
    interleave(() => transfer(writer, 'a/1000', 'a/1011'))
    const after = vi.spyOn(ChangeStream.prototype, 'after')
    for (const Type of [Account, Reversed]) {
      after.mockReturnValueOnce(undefined)
      expect(total(await connect({ actors: [Type] }).find(Type, 'balance', range({})))).toBe(12)
    }
    after.mockReturnValue(undefined)
    expect(total(await connect().list(Account, 'a/'))).toBe(12)
  }))

test('[OQ19] a scan fills its page although writes keep deleting the first actors', () =>
  deploy({}, async ({ members: [writer], connect }) => {
    const keys = numbered('a/', 1_700)
    await open(writer, keys)
    interleave(() => {
      const first = keys.splice(0, 150)
      return writer.transaction(tx => Promise.all(first.map(key => tx.get(Account, key).add(-1))))
    })
    expect(await connect({ actors: [Reversed] }).find(Reversed, 'balance', -1, { limit: 5 })).toHaveLength(5)
  }))

test('[OQ19] a page that skips unreadable actors is full, and one snapshot', () =>
  deploy({}, async ({ members: [writer], connect }) => {
    const Newer = accountWith({ version: 2 })
    const newer = connect({ actors: [Newer] })
    for (const key of numbered('a/m', 5)) await newer.get(Newer, key).add(1)
    await writer.get(Account, 'a/a').add(100)
    interleave(() => transfer(writer, 'a/a', 'a/z'))
    const page = await connect().list(Account, 'a/', { limit: 2, allowIncomplete: true })
    expect([page.length, page.unreadable.length, total(page)]).toEqual([2, 5, 100])
  }))

test.each([undefined, 3])(
  '[OQ20] a read-only client uses the index of the members (replicas: %s)',
  replicas =>
    deploy({ replicas }, async ({ sim, members: [writer], connect }) => {
      const logger = vi.fn()
      const client: Application = connect({ logger })
      const scansFor = async (key: string): Promise<number> => {
        await writer.get(Account, key).add(key.length)
        const commit = vi.spyOn(Store.prototype, 'commit').mockRejectedValue(new AccessDenied('read-only'))
        const scans = vi.spyOn(Store.prototype, 'scan')
        expect(await client.find(Account, 'balance', key.length)).toMatchObject([{ key }])
        commit.mockRestore()
        return scans.mock.settledResults.filter(({ value }) => value.entries.length > 0).length
      }
      expect(await scansFor('a')).toBe(0)
      sim.pause('n3', 600_000)
      expect(await scansFor('bb')).toBe(0)
      expect(logger).not.toHaveBeenCalled()
    }),
)
