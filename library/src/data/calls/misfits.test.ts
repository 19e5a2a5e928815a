import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { type Actor, collection, counter, unique } from '../../index.ts'
import { completeVersions } from '../../upgrade/recorded-defaults.ts'
import type { VersionDefaults } from '../model/actors/earlier-defaults.ts'
import { initialStateOf } from '../model/actors/initial-state.ts'
import { type History, misfitsOf } from '../model/actors/misfits.ts'
import { declaredBy } from '../model/actors/shapes.ts'
import { profiles } from './profiles.fixture.ts'
import { withDefinition } from './version-record.ts'

/** `isEmpty`: the type has no rows when it starts. */
type Release = readonly [state: object | (() => object), options?: object, isEmpty?: boolean]

/** Starts the releases in order, and returns why each one is refused. */
function refusals(releases: readonly Release[], recorded: Partial<History> = {}): string[] {
  let history: History = { versions: [], revision: 1, constraints: [], ...recorded }
  return releases.map(([state, options, isEmpty = false]) => {
    const actor: Actor = profiles(
      typeof state === 'function' ? (state as () => object) : () => state,
      options,
    )
    const declared = declaredBy(actor, initialStateOf(actor))
    const misfits = misfitsOf(actor, declared, history, !isEmpty)
    if (misfits.length === 0) {
      const versions = completeVersions(withDefinition(history.versions, actor, declared, isEmpty), null)
      history = { ...history, versions, revision: actor.definition.initialStateRevision ?? 1 }
    }
    return misfits.map(({ message }) => message).join('\n')
  })
}

function expectLast(releases: readonly Release[], refusal: string, recorded?: Partial<History>): void {
  const all = refusals(releases, recorded)
  expect(all.slice(0, -1).join('')).toBe('')
  if (refusal === '') expect(all.at(-1)).toBe('')
  else expect(all.at(-1)).toContain(refusal)
}

const fields = { name: '', due: 0, box: { size: 0 }, note: null, tags: [], nick: undefined }
const first: Release = [fields]
const changed = (more: object, ...removed: string[]): object =>
  Object.fromEntries(Object.entries({ ...fields, ...more }).filter(([name]) => !removed.includes(name)))
const step = (from: string[], to: string[]) => ({ from, to, ...(to.length > 0 && { run: Object }) })
const stepped = (version: number, from: string[], to: string[]) => ({
  migrations: { [version]: step(from, to) },
})
const revised = { initialStateRevision: 2 }
const withRandomId = () => changed({ id: Math.random() })

describe('[SC5] fields', () => {
  test.each<[string, Release]>([
    [
      "version: 2, migrations: { 2: { from: ['name'], to: ['title'], run: old => ({ title: old.name }) } }",
      [changed({ title: '' }, 'name')],
    ],
    ["to: ['title'], run: old => ({ title: … })", [changed({ title: 0 }, 'name')]],
    ["from: ['due'], to: ['newName']", [changed({ title: '', end: 0 }, 'name', 'due')]],
    ["removed: ['name']", [changed({}, 'name')]],
    ["removed: ['name']", [changed({}, 'name'), revised]],
    ["removed: ['name']", [changed({ title: '' }, 'name'), stepped(2, [], ['title'])]],
    ["removed: ['nick']", [changed({}, 'nick')]],
    ["removed: ['extra']", [fields, stepped(2, [], ['extra'])]],
    ['due has changed from number to Date', [changed({ due: new Date(0) })]],
    ['due has changed from number to string', [changed({ due: '' }), revised]],
    ['due has changed from number to string', [changed({ due: '' }), stepped(2, ['name'], ['name'])]],
    ['due has changed from number to counter. Use a new name', [changed({ due: counter(0) })]],
    ['tags has changed from array to object', [changed({ tags: {} })]],
    ['box.size has changed from number to bigint', [changed({ box: { size: 0n } })]],
    ['box.size is stored, but no longer declared', [changed({ box: { width: undefined } })]],
    ['box.width is new', [changed({ box: { size: 0, width: null } })]],
    ['id is new, and its default varies', [withRandomId]],
    ['note had the default null', [changed({ note: 0 })]],
    ['nick had the default undefined', [changed({ nick: '' })]],
    ['due no longer has a default', [changed({ due: undefined })]],
  ])('a refusal says: %s', (refusal, next) => {
    expectLast([first, next], refusal)
    expect(refusals([first, next, next, first]).map(Boolean)).toEqual([false, true, true, false])
    expectLast([first, [next[0], next[1] ?? {}, true], next, first, next], '')
  })

  test.each<[string, Release]>([
    ['a new field', [changed({ age: 0, visits: counter(0), log: collection() })]],
    ['another default', [changed({ name: 'anonymous', box: { size: 1 } })]],
    ['a default that starts to vary', [() => changed({ due: Math.random() })]],
    ['a field that becomes nullable', [changed({ name: null, nick: null, note: undefined })]],
    [
      'a field that becomes optional, or gets a value, with a revision',
      [changed({ note: '', due: undefined, nick: '' }), revised],
    ],
    [
      'the same with a step',
      [changed({ note: '', due: undefined }), stepped(2, ['note', 'due'], ['note', 'due'])],
    ],
    ['an optional nested field', [changed({ box: { size: 0, width: undefined } })]],
    ['an object that becomes a map', [changed({ box: {} })]],
    ['a key of a map, with a revision', [changed({ box: { width: 0 } }), revised]],
    ['a varying default, with a revision', [withRandomId, revised]],
    ['a varying default that a step sets', [withRandomId, stepped(2, [], ['id'])]],
    ['an array that becomes a collection', [changed({ tags: collection() })]],
    ['a hidden field', [changed({}, 'name'), { removed: ['name'] }]],
    [
      'an optional field that moves to the schema',
      [changed({}, 'nick'), { schema: { state: z.object({ nick: z.string().optional() }) } }],
    ],
    ['a step', [changed({ due: '', title: '' }, 'name'), stepped(2, ['name', 'due'], ['title', 'due'])]],
  ])('it accepts %s, and its rollback', (_, next) => expectLast([first, next, next, first, next], ''))

  const aged: Release = [changed({ age: 0 })]
  const hidden: Release = [changed({}, 'due'), { removed: ['due'] }]
  test.each<[string, Release[], string]>([
    [
      'a type is remembered while its field is nullable',
      [[changed({ due: null })], [changed({ due: '' })]],
      'due has changed',
    ],
    [
      'a field that has become optional stays accepted',
      [
        [changed({ due: undefined }), revised],
        [changed({ due: undefined, age: 0 }), revised],
      ],
      '',
    ],
    ['and while it is hidden', [hidden, [changed({ due: '' })]], 'due has changed'],
    ['a hidden field must stay hidden', [hidden, [hidden[0]]], "removed: ['due']"],
    ['until a step deletes it', [hidden, [hidden[0], stepped(2, ['due'], [])]], ''],
    ['it cannot be declared too', [[fields, { removed: ['due'] }]], 'both in the state and in removed'],
    [
      'a later version inherits it',
      [hidden, [hidden[0], { ...hidden[1], ...stepped(2, [], []) }], [hidden[0], { version: 2 }]],
      "removed: ['due']",
    ],
    [
      'the field of a release that was rolled back is stored',
      [aged, first, [changed({ rank: 0 })]],
      "removed: ['age']",
    ],
    [
      'so is one that is added after a rollback',
      [[fields, stepped(2, [], [])], aged, [changed({ rank: 0 }), stepped(2, [], [])]],
      "removed: ['age']",
    ],
    [
      'no remedy uses a version that was rolled back',
      [[fields, stepped(2, [], [])], first, [changed({ due: '' })]],
      'version: 3,',
    ],
    ['a type without rows forgets its fields', [[{ title: '' }, {}, true], [{ title: '', age: 0 }]], ''],
    [
      'a counter cannot be renamed',
      [[changed({ a: counter(0) })], [changed({ b: counter(0) })]],
      'A counter cannot be renamed',
    ],
    [
      'a collection cannot become an array',
      [[changed({ log: collection() })], [changed({ log: [] })]],
      'from collection to array',
    ],
  ])('%s', (_, releases, refusal) => expectLast([first, ...releases], refusal))

  test('a nested key that is the current date does not make a definition new', () => {
    const on = (day: string, total: unknown = 0): Release => [{ visits: { total, [day]: 0 } }]
    expectLast([on('2030-01-01'), on('2030-01-02'), on('Thu Jan 03 2030')], '')
    expectLast([on('2030-01-01'), on('2030-01-02', '')], 'visits.total has changed')
  })

  test('random keys and a default of the current day do not make a definition new', () => {
    const on = (day: string): Release => [() => ({ day, seen: { [Math.random()]: true } })]
    expectLast([on('Monday'), [{ day: '', seen: {}, age: 0 }], on('Tuesday')], '')
  })
})

describe('[SC10] steps', () => {
  const gold = changed({ isGold: false })
  const counted: Release = [changed({ visits: counter(0) })]
  const third: Release = [fields, { migrations: { 2: step([], []), 3: step(['due'], ['due']) } }]
  test.each<[string, Release[], string]>([
    [
      'one resets a field that it reads',
      [first, [gold, stepped(2, ['due'], ['isGold'])]],
      'due only in from',
    ],
    ['one returns it', [first, [gold, stepped(2, ['due'], ['due', 'isGold'])]], ''],
    ['one resets it deliberately', [first, [fields, stepped(2, ['due'], [])]], ''],
    [
      'its name is used again later',
      [
        first,
        [changed({ isGold: false }, 'due'), stepped(2, ['due'], ['isGold'])],
        [gold, stepped(2, ['due'], ['isGold'])],
      ],
      '',
    ],
    [
      'one writes a counter',
      [first, [counted[0], stepped(2, ['due'], ['due', 'visits'])]],
      'the counter visits',
    ],
    [
      'one reads a former counter',
      [counted, [fields, stepped(2, ['visits'], ['due'])]],
      'the counter visits',
    ],
    [
      'one arrives below a deployed version',
      [
        [fields, stepped(3, [], [])],
        [fields, stepped(2, ['due'], ['due']), false],
      ],
      'step for version 4',
    ],
    [
      'a deployed one names more',
      [first, third, [fields, stepped(3, ['due', 'name'], ['due', 'name'])]],
      'now names name',
    ],
    ['a deployed one is deleted, and restored', [first, third, [fields, { version: 3 }], third], ''],
    ['a version has none', [first, [fields, { version: 2 }]], 'migrations: { 2: { from: [], to: [] } }'],
    [
      'the data is from before a deleted one',
      [first, [fields, stepped(3, ['due'], ['due'])]],
      'version 2 has no step',
    ],
    ['the type has no rows', [first, [gold, stepped(3, ['due'], ['isGold']), true]], ''],
  ])('%s', (_, releases, refusal) => expectLast(releases, refusal))
})

describe('[SC5] the optional fields of a schema', () => {
  const optional = (names: string[], more = {}): Release => [
    { name: '' },
    {
      schema: { state: z.object(Object.fromEntries(names.map(name => [name, z.string().optional()]))) },
      ...more,
    },
  ]
  const phone = optional(['phone'])

  test.each<[string, Release]>([
    ["from: ['phone'], to: ['mobile']", optional(['mobile'])],
    ["removed: ['phone']", optional([])],
    ['', optional([], { removed: ['phone'] })],
    ['', optional(['phone'], { removed: ['phone'] })],
    ['', optional(['phone', 'fax'])],
    ['', optional(['mobile'], stepped(2, ['phone'], ['mobile']))],
  ])('a change is judged like that of any field (%#)', (refusal, next) => expectLast([phone, next], refusal))

  test('a field that moves to the schema must not lose its default', () =>
    expectLast([[{ name: '', phone: '' }], phone], 'phone no longer has a default'))

  test('the definition that 0.7.0 has recorded is accepted, although the record lacks them', () => {
    const entry = { version: 1, excluded: [], coversEarlier: true, unmigrated: [] }
    const versions = completeVersions(
      [{ ...entry, fields: { name: '', phone: '' }, retired: ['phone'] }],
      null,
    )
    expectLast([phone, phone, optional(['phone', 'fax'])], '', { versions })
  })
})

describe('[SC12] constraints', () => {
  const schema = {
    state: z.object({ email: z.email().optional(), box: z.object({ code: z.string().optional() }) }),
  }
  const on = (field: string, more = {}): [object, object] => [
    fields,
    { index: { key: unique(field) }, ...more },
  ]

  test.each([
    on('emial'),
    on('box.sise'),
    on('emial', { schema }),
    on('box.sise', { schema }),
    on('emial', { schema: { state: z.looseObject({}) } }),
  ])('one on an undeclared field is refused, even without rows (%#)', (state, options) =>
    expectLast([[state, options, true]], 'neither the state nor its schema declares'),
  )

  test.each([
    on('nick'),
    on('note.city'),
    on('box.size'),
    on('email', { schema }),
    on('box.code', { schema }),
  ])('one on an optional, nullable or nested field is accepted (%#)', (state, options) =>
    expectLast([[state, options, true]], ''),
  )

  test('a recorded one is accepted only with a recorded definition', () => {
    const constraints = [{ index: 'key', identity: { source: 'email' } }] as unknown as History['constraints']
    const index = { key: unique('email') }
    const before: Release = [{ email: '' }, { index }]
    expectLast([before, [{ mail: '' }, { index, ...stepped(2, ['email'], ['mail']) }]], 'names email', {
      constraints,
    })
    expectLast([[{ name: '' }], [{ name: '' }, { index }]], '', { constraints })
  })
})

describe('[SC5] the record of 0.7.0', () => {
  const entry = { coversEarlier: true, unmigrated: [], clockFields: [] }
  const stored: VersionDefaults[] = [
    { ...entry, version: 1, fields: { total: '' }, excluded: [] },
    {
      ...entry,
      version: 3,
      fields: { total: 0, phone: '' },
      excluded: ['id', 'old'],
      retired: ['phone'],
      optional: ['nick'],
    },
  ]
  const versions = completeVersions(stored, null)
  const state = () => ({ total: 0, id: Math.random(), nick: undefined })
  const running: Release = [state, { version: 3 }]
  const next = (removed: string[]): Release => [() => ({ ...state(), age: 0 }), { version: 3, removed }]

  test('accepts the code that has run, also after the next release', () => {
    expectLast([running, running, next(['phone', 'old']), running], '', { versions })
    expectLast([next(['phone', 'old']), running, [{ total: '' }]], '', { versions })
  })

  test('has the fields that it has removed without a step', () =>
    expectLast([running, next(['old'])], "removed: ['phone']", { versions }))

  test('accepts what 0.7.0 has started after a rollback', () => {
    const actor: Actor = profiles(state, { version: 3 })
    const [, own] = withDefinition(versions, actor, declaredBy(actor, initialStateOf(actor)))
    const again = {
      ...(own as VersionDefaults),
      ...entry,
      fields: { total: 0, sum: 0 },
      retired: ['total'],
      optional: [],
    }
    expectLast([[{ sum: 0 }, { version: 3 }]], '', { versions: completeVersions([again], null) })
  })
})
