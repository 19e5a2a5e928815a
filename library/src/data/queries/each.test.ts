import { seededRandom } from '@synod/runtime/simulation'
import { afterEach, expect, test, vi } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { RemoteClient } from '../groups/remote/client.ts'
import { indexId } from '../groups/remote/protocol.ts'
import { actor } from '../model/actors/definition.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { Change } from '../model/actors/row.ts'
import { identityOf, isSameIndex } from '../model/indexes/identity.ts'
import { each } from '../model/indexes/markers.ts'
import { range } from '../model/indexes/range.ts'
import { storedNameOf } from '../replica/index-definitions.ts'
import { countLimits } from './count.ts'
import { deploy } from './deployments.fixture.ts'
import { offsetLimits } from './offset.ts'
import { findQuery } from './query.ts'
import { Selection } from './selection.ts'

const defaults = [{ ...countLimits }, { ...offsetLimits }]
afterEach(() => {
  vi.restoreAllMocks()
  Object.assign(countLimits, defaults[0])
  Object.assign(offsetLimits, defaults[1])
})

const state = () => ({ tags: [] as string[], rank: 0 })
type State = ReturnType<typeof state>
const Post = actor({
  type: 'posts',
  state,
  index: {
    tag: each(post => post.tags),
    ranked: each(post => post.tags.map(tag => [tag, post.rank])),
  },
})
const postWith = (options: object): typeof Post => actor({ type: 'posts', state, ...options }) as never
const keysOf = (listed: readonly { key: string }[]): string[] => listed.map(({ key }) => key)
const tagsOf = (post: State): string[] => post.tags

/** The entries of the index `ranked`, in order. Tags and ranks have one character. */
function entriesOf(model: ReadonlyMap<string, State>): { tag: string; key: string; state: State }[] {
  const entries = [...model].flatMap(([key, state]) =>
    [...new Set(state.tags)].map(tag => ({ tag, key, state })),
  )
  const textOf = ({ tag, state, key }: (typeof entries)[number]): string => tag + state.rank + key
  return entries.sort((a, b) => (textOf(a) < textOf(b) ? -1 : 1))
}

async function matchesModel(
  seed: number,
  writer: Application,
  readers: readonly Application[],
): Promise<void> {
  Object.assign(countLimits, { pageRows: 7 })
  Object.assign(offsetLimits, { pageRows: 5 })
  const random = seededRandom(seed)
  const keys = [0, 1, 3].flatMap(group => ['a', 'a-1', 'a/b', 'z'].map(name => keyIn(group, name)))
  const tag = () => random.pick([...'abcde'])
  const model = new Map<string, State>()
  for (let step = 0; step < 5; step++) {
    for (let write = 0; write < 6; write++) {
      const key = random.pick(keys)
      const fields = {
        tags: Array.from({ length: random.pick([0, 1, 3, 6]) }, tag),
        rank: random.pick([1, 2]),
      }
      const post = writer.get(Post, key)
      if (!model.has(key)) model.set(key, await post.create(fields))
      else if (random.chance(0.8)) model.set(key, await post.update(fields))
      else if (await post.delete()) model.delete(key)
    }
    const [wanted, reverse, limit] = [tag(), random.chance(0.5), random.pick([2, 5])]
    const offset = random.pick([1, 4, 9])
    const match = range({ gte: [wanted, 0] })
    const entries = entriesOf(model).filter(({ tag }) => tag >= wanted)
    const expected = (reverse ? entries.toReversed() : entries).map(({ key, state }) => ({ key, state }))
    const tagged = keysOf(entries.filter(({ tag }) => tag === wanted)).sort()
    for (const app of readers) {
      const paged: unknown[] = []
      let after: string | undefined
      do {
        const page = await app.find(Post, 'ranked', match, { limit, reverse, after })
        paged.push(...page)
        after = page.next
      } while (after !== undefined)
      expect(paged).toEqual(expected)
      const options = { offset, limit, reverse }
      const results = [expected.length, expected.slice(offset, offset + limit), tagged]
      const read = async (db: Pick<Application, 'find' | 'count'>) => [
        await db.count(Post, 'ranked', match),
        await db.find(Post, 'ranked', match, options),
        keysOf(await db.find(Post, 'tag', wanted)),
      ]
      expect(await read(app)).toEqual(results)
      expect(await app.query(read)).toEqual(results)
      const taken = await app.transaction(async tx => {
        const found: string[] = []
        for (;;) {
          const post = await tx.take(Post, 'tag', wanted, { validate: true })
          if (post === undefined) return found
          found.push(post.key)
        }
      })
      expect(taken.sort()).toEqual(tagged)
    }
  }
}

test.each([
  [1, undefined],
  [2, 3],
])('[OQ33] members and clients agree with a model (seed %i, replicas %s)', (seed, replicas) =>
  deploy({ actors: [Post], ...(replicas && { replicas }) }, ({ members, connect }) =>
    matchesModel(seed, members[0], [members[1], connect({ actors: [Post] })]),
  ),
)

test('[OQ33] [OQ35] a client scans if the members lack the index, or have the function without each', () => {
  const actors = [postWith({ index: { tag: tagsOf } })]
  const Own = postWith({ index: { ...Post.definition.index, tag: each(tagsOf) } })
  const round = vi.spyOn(RemoteClient.prototype, 'round')
  return deploy({ actors }, async ({ connect }) => {
    const client = connect({ actors: [Own] })
    // The model passes `Post`, which now stands for `Own`.
    client.wiring.registry.register([Post, Own])
    await matchesModel(3, client, [client])
    const causes = round.mock.calls.flatMap(([, query]) => (query.type === 'page' && query.scan?.cause) || [])
    expect(new Set(causes)).toEqual(new Set(['index_missing', 'index_differs']))
  })
})

test('[OQ35] each(f) and f are different indexes, even with the same ID', () => {
  const plain = postWith({ index: { tag: tagsOf }, indexIds: { tag: 'v1' } })
  const multi = postWith({ index: { tag: each(tagsOf) }, indexIds: { tag: 'v1' } })
  expect(isSameIndex(identityOf(plain, 'tag').identity, identityOf(multi, 'tag').identity)).toBe(false)
  expect(indexId(plain, 'tag').identity).not.toEqual(indexId(multi, 'tag').identity)
  expect(storedNameOf(plain, 'tag')).not.toBe(storedNameOf(multi, 'tag'))
  expect(() => each(tagsOf)(state(), 'a')).toThrow('cannot be called')
})

test('[OQ33] a selection applies changes to all entries of a row, and stays a prefix of the result', () => {
  const random = seededRandom(4)
  const keys = Array.from({ length: 150 }, (_, at) => `k${at}`)
  for (const reverse of [false, true]) {
    const selection = new Selection(findQuery(Post, 'ranked', range({}), { reverse }), 5)
    const model = new Map<string, State>()
    const change = (key: string): Change => {
      const state = { tags: [...'abcdef'].filter(() => random.chance(0.6)), rank: random.pick([1, 2, 3]) }
      const isDeleted = random.chance(0.1)
      if (isDeleted) model.delete(key)
      else model.set(key, state)
      return { row: rowKey('posts', key), kept: isDeleted ? undefined : { state } }
    }
    for (let step = 0; step < 20; step++) {
      selection.apply((step === 0 ? keys : keys.filter(() => random.chance(0.05))).map(change))
      const entries = reverse ? entriesOf(model).reverse() : entriesOf(model)
      expect(selection.items.map(({ result }) => result)).toEqual(
        entries.slice(0, selection.size).map(({ key, state }) => ({ key, state })),
      )
      expect(selection).toMatchObject({ isSufficient: true, isComplete: false })
    }
  }
})

test('[OQ33] a later page keeps the earlier entries of its rows', () => {
  const query = findQuery(Post, 'tag', range({}), {})
  const change = { row: rowKey('posts', 'k'), kept: { state: { tags: ['a', 'b'], rank: 0 } } }
  const selection = new Selection(query, 5)
  selection.addPage({ entries: [{ ...change, position: 'sa\x01\0k' }], unknown: [], more: true })
  selection.apply([change])
  expect(selection.size).toBe(1)
  const stale = { ...change, position: 'sc\x01\0k' }
  selection.addPage({ entries: [{ ...change, position: 'sb\x01\0k' }, stale], unknown: [], more: false })
  expect(selection.items.map(({ position }) => position)).toEqual(['sa\x01\0k', 'sb\x01\0k'])
})

test('[OQ33] a validated take conflicts with a write that adds the value to any row', () =>
  deploy({ actors: [Post] }, async ({ members }) => {
    const findOrCreate = (app: Application, at: number) =>
      app.transaction(async tx => {
        const post = await tx.take(Post, 'tag', 'x', { validate: true })
        if (post === undefined) await tx.get(Post, `p${at}`).create({ tags: ['a', 'x', 'z'] })
      })
    await Promise.all(members.map(findOrCreate))
    expect(await members[0].count(Post, 'tag', 'x')).toBe(1)
  }))

test('[OQ34] a write with too many entries, too large ones or invalid ones fails', () =>
  deploy({ actors: [Post] }, async ({ members: [app], connect }) => {
    const post = app.get(Post, 'a')
    const tags = (length: number, padding = '') => Array.from({ length }, (_, at) => padding + at)
    await post.create({ tags: [...tags(1_000), '0'] })
    const rejected: [unknown[], string][] = [
      [
        tags(1_001),
        'the index tag of posts fails for a: it returns more than the limit of 1000 distinct values',
      ],
      [tags(400, 'x'.repeat(800)), 'exceed the limit of 256 KiB'],
      [['a', 'x'.repeat(901)], '901 characters, but the limit is 900 (value 1 of its array)'],
      [[null], 'it returns null instead of a string'],
      [null as never, 'it returns null, but each needs an array'],
    ]
    for (const [tags, message] of rejected)
      await expect(post.update({ tags } as never)).rejects.toThrow(message)
    expect(await app.count(Post, 'tag', range({}))).toBe(1_000)
    // The copies of the row need several responses.
    expect(await connect({ actors: [Post] }).find(Post, 'tag', range({}), { limit: 400 })).toHaveLength(400)
  }))

test('[OQ34] [OQ7] a stored actor beyond the limits is reported once, until it is repaired', () => {
  const Unindexed = postWith({})
  return deploy({ actors: [Post] }, async ({ members: [member], connect }) => {
    const tags = Array.from({ length: 1_001 }, (_, at) => `${at}`)
    await connect({ actors: [Unindexed] })
      .get(Unindexed, 'a')
      .create({ tags })
    for (const app of [member, connect({ actors: [Post] })])
      for (const match of ['1', range({})]) {
        const page = await app.find(Post, 'tag', match, { allowIncomplete: true })
        expect([page.length, keysOf(page.unreadable)]).toEqual([0, ['a']])
        await expect(app.count(Post, 'tag', match)).rejects.toThrow('the count is unknown')
      }
    await member.get(Post, 'a').update({ tags: ['1', '2'] })
    expect(await member.count(Post, 'tag', range({}))).toBe(2)
  })
})

test('[OQ33] [OQ10] the first query corrects entries that a captured object has changed', () => {
  const settings = new (class {
    separator = ','
  })()
  const Words = postWith({
    index: { tag: each((post: State) => post.tags.join('').split(settings.separator)) },
  })
  return deploy({ actors: [Words] }, async ({ members: [app] }) => {
    await app.get(Words, 'a').create({ tags: ['a,b c,d'] })
    settings.separator = ' '
    expect(keysOf(await app.find(Words, 'tag', 'c,d'))).toEqual(['a'])
    expect(await app.count(Words, 'tag', range({}))).toBe(2)
  })
})
