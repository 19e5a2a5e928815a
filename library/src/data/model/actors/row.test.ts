import { expect, test } from 'vitest'
import { next, play } from '../../../app.fixture.ts'
import { counter } from './counter.ts'
import { actor } from './definition.ts'
import { Draft } from './draft.ts'
import { type Row, stateOf } from './row.ts'

const on = { look: (show: object) => show }
const Numbered = actor({
  type: 'shows',
  state: () => ({ title: '', left: 5 }),
  on: { ...on, name: (show, title: string) => void Object.assign(show, { title }) },
})

test('[AP37] where a counter takes the name of another field, calls and readers hear what to change', () => {
  const Counted = actor({ type: 'shows', state: () => ({ title: '', left: counter(5) }), on })
  const program = async ({ apps: [old, newer] }: Parameters<Parameters<typeof play>[1]>[0]) => {
    await old.get(Numbered, 'a').name('Abba')
    const said =
      'shows: left is defined as a counter, but is stored as a plain value: give the counter a new name'
    await expect(newer.get(Counted, 'a').look()).rejects.toThrow(said)
    expect((await newer.list(Counted, '', { allowIncomplete: true })).unreadable).toMatchObject([
      { key: 'a' },
    ])
    expect(await newer.get(Counted, 'b').look()).toEqual({ title: '', left: 5 })
  }
  return play([Numbered], program, [Counted])
})

test('[AP36, AP7] a step need not name the counters', () => {
  const Counted = actor({
    type: 'shows',
    version: 2,
    state: () => ({ name: '', places: counter(5) }),
    migrations: { 2: { from: ['title', 'left'], to: ['name'], run: ({ title }) => ({ name: title }) } },
    on,
  })
  const program = async ({ apps: [old, newer] }: Parameters<Parameters<typeof play>[1]>[0]) => {
    await old.get(Numbered, 'a').name('Abba')
    expect(await newer.get(Counted, 'a').look()).toEqual({ name: 'Abba', places: 5 })
    const update = await next(newer.watch(Counted, 'a'), ({ actors }) => actors[0]?.state.name === 'Abba')
    expect(update.actors).toEqual([{ key: 'a', state: { name: 'Abba' } }])
  }
  return play([Numbered], program, [Counted])
})

test.each([['"hello"'], ['{"left":5}'], ['[1]'], ['7'], ['{"state":{},"timers":{"close":"soon"}}']])(
  '[AP37] of a value that no actor has written, readers and callers hear how to remove it: %s',
  value => {
    const row = JSON.parse(value) as Row
    const said = `abba/shows/a1 holds ${value}, which is not an actor state. To delete it: `
    expect(() => stateOf(Numbered, 'abba/shows/a1', row)).toThrow(said)
    expect(
      () =>
        new Draft(
          Numbered,
          'abba/a1',
          { row, version: 3 },
          { now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }) },
        ),
    ).toThrow(/kv delete abba\/shows\/a1 --keyspace app --url /)
  },
)
