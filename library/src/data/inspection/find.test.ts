import type { IndexMatches, IndexQuery } from '@synod/cluster/node/routes/actor-messages.ts'
import { afterEach, expect, test, vi } from 'vitest'
import { keyIn, play, playGroups } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { define } from '../queries/loose-types.fixture.ts'
import { ChangeStream } from '../replica/change-stream.ts'
import { findActors } from './find.ts'
import { searchValues } from './search-values.ts'
import { User } from './users.fixture.ts'

const day = new Date('2027-01-31')
const keysOf = ({ actors }: IndexMatches): string[] => actors.map(({ key }) => key)

function find({ wiring }: Application, index: string, value: string, paging?: Partial<IndexQuery>) {
  const query = { type: 'users', index, value, ...paging }
  return wiring.calls.unrecorded(caller => findActors(wiring.listPorts, User, query, caller))
}

async function pages(app: Application, index: string, value: string, paging: Partial<IndexQuery>) {
  const all = [await find(app, index, value, paging)]
  for (let after = all[0]?.next; after !== undefined; after = all.at(-1)?.next)
    all.push(await find(app, index, value, { ...paging, after }))
  return all.map(keysOf)
}

afterEach(() => void vi.restoreAllMocks())

test.for<[string, unknown[]]>([
  ['ann@example.com', ['ann@example.com']],
  ['', ['']],
  ['42', [42n, 42, '42']],
  ['-1.50', [-1.5, '-1.50']],
  ['01067', ['01067']],
  ['9007199254740993', [9007199254740993n, '9007199254740993']],
  ['true', [true, 'true']],
  ['2027-01-31 01:00+01', [day, '2027-01-31 01:00+01']],
  ['"42"', ['42']],
  ['{"$date":"2027-01-31"}', [day]],
  ['[42,"2027-01-31",{"$bigint":"7"}]', [[42, '2027-01-31', 7n]]],
])('the values that %j stands for', ([text, values]) => {
  expect(searchValues(text)).toEqual(values)
})

test.for<[string, RegExp]>([
  ['[draft] one', /not valid JSON.*pass "\[draft\] one"/],
  ['[9007199254740993]', /would be rounded/],
  ['{"gte":1}', /a value of type object/],
  ['[null]', /element 0 is null/],
])('the value %j is rejected', ([text, message]) => {
  expect(() => searchValues(text)).toThrow(message)
})

test('pages continue across the types of a value, and across groups', () =>
  playGroups(
    () => [User],
    async ({ apps: [app] }) => {
      const codes = [42n, 42, 42, 42, '42', 420, '420']
      const keys = codes.map((_, at) => keyIn(at % 3, `u${at}`))
      await Promise.all(codes.map((code, at) => app.get(User, keys[at] as string).create({ code })))
      const [bigint, a, b, c, text] = keys
      const expected = [bigint, ...[a, b, c].sort(), text]
      for (const limit of [1, 2, 5]) {
        const found = await pages(app, 'code', '42', { limit })
        expect([found.flat(), found.length]).toEqual([expected, Math.ceil(5 / limit)])
        expect((await pages(app, 'code', '42', { limit, reverse: true })).flat()).toEqual(
          expected.toReversed(),
        )
      }
      expect(keysOf(await find(app, 'code', '"42"'))).toEqual([text])
      expect(keysOf(await find(app, 'code', '[42]'))).toEqual([a, b, c].sort())
    },
  ))

test('null finds the null and absent fields of a field index', () => {
  const Issue = define({
    state: () => ({ team: 'red', owner: undefined }),
    index: { owner: ['owner', 'team'] },
  })
  return play([Issue], async ({ apps: [app] }) => {
    const states = {
      absent: {},
      ann: { owner: 'ann' },
      empty: { owner: null, team: null },
      text: { owner: 'null' },
    }
    for (const [key, state] of Object.entries(states)) await app.get(Issue, key).create(state)
    const search = async (value: string) => {
      const query = { type: 'issues', index: 'owner', value }
      const { calls, listPorts, registry } = app.wiring
      return keysOf(
        await calls.unrecorded(caller => findActors(listPorts, registry.require(Issue), query, caller)),
      )
    }
    expect(await search('null')).toEqual(['empty', 'absent', 'text'])
    expect(await search('[null,"red"]')).toEqual(['absent'])
    expect(await search('"null"')).toEqual(['text'])
  })
})

test('a value matches leading elements, and large states shorten a page', () =>
  play([User], async ({ apps: [app] }) => {
    await app.get(User, 'ann').create({ team: 'red', joinedAt: day, code: day, tags: ['a', 'b'] })
    await app.get(User, 'bo').create({ team: 'red', tags: ['b'] })
    await app.get(User, 'cy').create({ team: 'reddish' })
    expect(keysOf(await find(app, 'team', 'red'))).toEqual(['bo', 'ann'])
    expect(keysOf(await find(app, 'team', '["red",{"$date":"2027-01-31"}]'))).toEqual(['ann'])
    expect(keysOf(await find(app, 'tag', 'b'))).toEqual(['ann', 'bo'])
    expect(keysOf(await find(app, 'tag', '[]'))).toEqual(['ann', 'bo'])
    const tagged = { $date: day.toISOString() }
    expect((await find(app, 'code', '2027-01-31')).actors).toMatchObject([
      { key: 'ann', value: tagged, state: { joinedAt: tagged } },
    ])
    const note = { code: 7, note: 'x'.repeat(900_000) }
    for (const key of 'abcd') await app.get(User, key).create(note)
    expect(await pages(app, 'code', '7', {})).toEqual([['a', 'b', 'c'], ['d']])
  }))

test('a search in an index that is being built reports the progress before the CLI gives up', () =>
  play([User], async ({ apps: [app], environment }) => {
    await app.get(User, 'ann').create({ code: 1 })
    const { changeStream } = app.wiring.groups.all[0]
    vi.spyOn(changeStream, 'storedIndex').mockImplementation(name =>
      /^(keys|users)/.test(name)
        ? ({ isReady: false, progress: 0.5 } as never)
        : ChangeStream.prototype.storedIndex.call(changeStream, name),
    )
    const outcome = Promise.race([find(app, 'code', '1'), environment.sleep(4_000)])
    await expect(outcome).rejects.toThrow('is being built (50%)')
  }))
