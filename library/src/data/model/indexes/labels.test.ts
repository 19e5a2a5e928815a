import { expect, test } from 'vitest'
import { actor } from '../actors/definition.ts'
import { Draft } from '../actors/draft.ts'
import { rowWrite } from './entry-changes.ts'
import { checkLabels, indexIds, keyIndex, labelsOf } from './labels.ts'
import { each, unique } from './markers.ts'

let evaluations = 0
const Post = actor({
  type: 'posts',
  state: () => ({ title: '', tags: [] as string[], views: 0 }),
  index: {
    title: ({ title }) => {
      evaluations += 1
      return title
    },
    tag: each(({ tags }) => tags),
  },
})
const [title, tag] = [...indexIds(Post).values()]
const stored = { row: { state: { title: 'a', tags: ['x', 'y'], views: 0 } }, version: 1 }

function labelsAfter(name: string, args: unknown, from: object = stored) {
  const draft = new Draft(Post, 'k', from as never, {
    now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }),
  })
  draft.run({ name, args })
  return labelsOf(draft)
}

const entry = (value: string) => `s${value}\x01\0k`

test('[OQ50] a write that replaces a placeholder is labelled as a new key', () => {
  const placeholder = { row: { ...stored.row, isPlaceholder: true, outbox: [] }, version: 1 }
  expect(labelsAfter('create', { title: 'b' }, placeholder)).toEqual([keyIndex, 'k', title, entry('b'), tag])
})

test('[TQ3] a write is labelled with the entries that it adds and removes', () => {
  expect(labelsAfter('update', { views: 1 })).toEqual([keyIndex, title, tag])
  expect(labelsAfter('update', { tags: ['z', 'y'] })).toEqual([keyIndex, title, tag, entry('z'), entry('x')])
  expect(labelsAfter('delete', undefined)).toEqual([
    keyIndex,
    'k',
    title,
    entry('a'),
    tag,
    entry('x'),
    entry('y'),
  ])
  expect(labelsAfter('create', { title: 'b' }, { version: 0 })).toEqual([
    keyIndex,
    'k',
    title,
    entry('b'),
    tag,
  ])
})

test('[TQ3] an index with too many changed entries, or with unknown ones, is omitted', () => {
  const tags = Array.from({ length: 900 }, (_, at) => `tag${at}`)
  expect(labelsAfter('update', { tags })).toEqual([keyIndex, title])
  const broken = { row: { state: { title: null, tags: [], views: 0 } }, version: 1 }
  expect(labelsAfter('update', { title: 'b' }, broken)).toEqual([keyIndex, tag])
})

test('[TQ3] a write evaluates an index once on the old state, and once on the new one', () => {
  evaluations = 0
  labelsAfter('update', { views: 1 })
  expect(evaluations).toBe(2)
})

test('[UQ13] a row that still needs a step is not labelled as checked', () => {
  const User = actor({
    type: 'users',
    state: () => ({ email: '' }),
    index: { email: unique('email') },
    migrations: { 2: { from: ['email'], to: ['email'], run: old => old } },
  })
  const labelsFor = (form: number) =>
    labelsOf(rowWrite(User, 'k', undefined, { state: { email: 'a' }, form }))
  expect(labelsFor(2)).toContain(checkLabels(User, 'email').general)
  expect(labelsFor(1)).not.toContain(checkLabels(User, 'email').general)
})
