import { feedShardOf, isFeedKey } from '@synod/actors'
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import { expect, expectTypeOf, test } from 'vitest'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { type Cluster, range, withCluster } from '../../runs/workflows/workflows.fixture.ts'
import { ErasureIncomplete } from '../erasure/model/errors.ts'
import { actor } from '../model/actors/definition.ts'
import { feed } from './model/definition.ts'
import { Destination, isCurrent, Ticket, writeTickets } from './tickets.fixture.ts'

const actors = [Ticket]
const Note = actor({ type: 'notes', state: () => ({ text: '' }) })
const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))
const rowsOf = ({ app }: Cluster): string[] =>
  app.wiring.groups.all[0].changeStream.snapshot().map(({ row }) => row)

test('the changes have the type of the state, and a definition is checked', () => {
  feed({
    name: 'typed',
    of: Ticket,
    run: ([change]) =>
      expectTypeOf(change?.state).toEqualTypeOf<{ subject: string; votes: number } | undefined>(),
  })
  const valid = { name: 'search', of: Ticket, run: () => undefined }
  expect(() => feed({ ...valid, name: 'a/b' })).toThrow('use 1 to 58 letters')
  expect(() => feed({ ...valid, of: 'tickets' as never })).toThrow('use the result of actor()')
  expect(() => feed({ ...valid, timeoutMs: 0 })).toThrow('timeoutMs')
})

test.each([{}, { clients: 1 }])(
  '[CF1] writes, counters, timers and deletions arrive in simulate with %j',
  async options => {
    const destination = new Destination()
    await simulate({ actors, runs: [destination.feed], faults: false, ...options }, async app => {
      await writeTickets(app, ['acme/a', 'acme/b', 'gone'])
      await app.get(Ticket, 'voted').vote()
      await app.get(Ticket, 'acme/b').expireIn(86_400_000)
      await sleep(3_600_000)
      await app.get(Ticket, 'gone').remove()
      await sleep(86_400_000)
      expect(destination.states).toEqual({
        'acme/a': { subject: 'new', votes: 0 },
        'acme/b': { subject: 'expired', votes: 0 },
        voted: { subject: '', votes: 1 },
      })
      expect(destination.rows.get('gone')).toMatchObject({ state: undefined })
    })
  },
)

test('[CF1, CF5] a write to another type starts no job, and commits nothing more', () =>
  withCluster(
    async cluster => {
      cluster.deploy(new Destination().feed)
      await cluster.until(() => isCurrent(cluster.app))
      await cluster.sleep(12_000)
      const { changeStream: replica } = cluster.app.wiring.groups.all[0]
      const { place } = replica
      await cluster.app.get(Note, 'a').create({ text: 'a' })
      await cluster.sleep(2_000)
      expect(replica.after(place)?.flatMap(({ changes }) => changes.map(({ row }) => row))).toEqual([
        'a/notes',
      ])
    },
    { actors: [Ticket, Note] },
  ))

test('[CF2] a name that is recorded for another type is rejected, and its backlog stays', () =>
  withCluster(
    async cluster => {
      cluster.deploy(new Destination().feed)
      await cluster.until(() => isCurrent(cluster.app))
      cluster.deploy(feed({ name: 'search', of: Note, run: () => expect.unreachable() }))
      await writeTickets(cluster.app, ['a'])
      await cluster.until(async () => (await cluster.app.feeds.list())[0]?.error)
      expect(await cluster.app.feeds.list()).toMatchObject([
        { backlog: 1, error: expect.stringContaining('rename it') },
      ])
      expect(cluster.logs).toContainEqual(expect.stringContaining('cannot record the feed search'))
    },
    { actors },
  ))

test('[CF4] an actor that changes during its delivery is delivered again, with a higher version', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      const versions: number[] = []
      destination.intercept = async ([change]) => {
        if (versions.push(change?.version as number) === 1) await cluster.app.get(Ticket, 'a').write('later')
      }
      cluster.deploy(destination.feed)
      await writeTickets(cluster.app, ['a'])
      await cluster.until(() => isCurrent(cluster.app))
      expect(destination.states).toEqual({ a: { subject: 'later', votes: 0 } })
      expect(versions).toHaveLength(2)
    },
    { actors },
  ))

test('[CF8] after a reload, exactly the existing actors have a higher version than its result', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      cluster.deploy(destination.feed)
      const keys = range(20).map(String)
      await writeTickets(cluster.app, keys)
      await cluster.until(() => isCurrent(cluster.app))
      const { version } = await cluster.app.feeds.reload('search')
      destination.rows.clear()
      await cluster.until(() => isCurrent(cluster.app))
      expect([...destination.rows.values()].filter(row => row.version > version)).toHaveLength(keys.length)
      await expect(cluster.app.feeds.reload('other')).rejects.toThrow(DefiniteError)
    },
    { actors, replicas: 3 },
  ))

test('[CF9] marking continues without the code, and drop leaves no row of the feed', () =>
  withCluster(
    async cluster => {
      cluster.deploy(new Destination().feed)
      await cluster.until(() => isCurrent(cluster.app))
      await cluster.sleep(2_000)
      cluster.deploy()
      await writeTickets(cluster.app, ['a', 'b'])
      await cluster.sleep(1_500)
      expect(await cluster.app.feeds.list()).toMatchObject([{ backlog: 2 }])
      expect(await cluster.app.feeds.drop('search')).toBe(true)
      await writeTickets(cluster.app, ['c'])
      await cluster.sleep(1_500)
      expect(rowsOf(cluster)).toEqual(
        ['a', 'b', 'c'].flatMap(key => [`${key}/tickets`, `${key}/tickets#votes`]),
      )
      expect(await cluster.app.feeds.drop('search')).toBe(false)
    },
    { actors },
  ))

test('[CF10] an erasure is incomplete until the feed has delivered its deletions', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      cluster.deploy(destination.feed)
      await writeTickets(cluster.app, ['acme', 'acme/a', 'acme2/a'])
      await cluster.until(() => isCurrent(cluster.app))
      destination.intercept = () => Promise.reject(new Error('down'))
      const error = await cluster.app.erase('acme/').catch((thrown: unknown) => thrown)
      expect(error).toBeInstanceOf(ErasureIncomplete)
      expect(String(error)).toContain('feed search has not delivered')
      destination.intercept = () => undefined
      await cluster.app.erase('acme/')
      expect(Object.keys(destination.states)).toEqual(['acme2/a'])
      expect(rowsOf(cluster).filter(row => isFeedKey(row) && row.includes('acme'))).toEqual([])
    },
    { actors, deadlineMs: 3_000 },
  ))

const storedText = ({ app }: Cluster): string =>
  JSON.stringify(app.wiring.groups.all[0].changeStream.snapshot())

test('[CF10, ER7] the position of a feed that is behind does not store the key of an erased tenant', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      cluster.deploy(destination.feed)
      await writeTickets(cluster.app, ['a'])
      await cluster.until(() => isCurrent(cluster.app))
      cluster.deploy()
      const [first, second] = ['acme', 'other'].sort((a, b) => feedShardOf(a) - feedShardOf(b))
      const keysOf = (tenant?: string): string[] => range(500).map(at => `${tenant}/${at}`)
      await writeTickets(cluster.app, [...keysOf(first), ...keysOf(second)])
      await expect(cluster.app.erase(`${first}/`)).rejects.toThrow(ErasureIncomplete)
      destination.intercept = () => cluster.sleep(11_000)
      cluster.deploy(destination.feed)
      await cluster.until(() => destination.calls.length === 3)
      await cluster.app.erase(`${first}/`)
      expect(storedText(cluster).includes(`${first}/`)).toBe(false)
    },
    { actors, deadlineMs: 3_000 },
  ))

test('[CF10, ER7] an erasure deletes an error of the feed that names an actor of the tenant', () =>
  withCluster(
    async cluster => {
      const destination = new Destination()
      destination.intercept = changes => {
        if (changes.some(({ state }) => state?.subject === 'secret')) throw new Error('secret is invalid')
      }
      cluster.deploy(destination.feed)
      await writeTickets(cluster.app, ['acme/a'], 'secret')
      await cluster.until(async () => (await cluster.app.feeds.list())[0]?.error?.includes('acme/a'))
      await cluster.app.erase('acme/')
      expect(storedText(cluster).match(/acme|secret/g)).toBeNull()
      await writeTickets(cluster.app, ['later'])
      await cluster.until(() => destination.rows.has('later'))
    },
    { actors },
  ))
