import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { saga } from '../../../runs/journal/definition.ts'
import { collection } from '../../collections/model/collection.ts'
import { counter } from './counter.ts'
import { actor, type Context } from './definition.ts'
import { Draft } from './draft.ts'

const state = () => ({ title: 'a', tickets: counter(500), saved: null as unknown })
const withLog = () => ({ ...state(), log: collection<unknown>() })
type State = ReturnType<typeof withLog>
type Body = (show: State, context: Context) => unknown

const Mail = saga({ type: 'mails', steps: { send: { call: async () => undefined } } })

function open(definition: object): { draft: Draft; call(body: Body): unknown } {
  const on = { call: (show: State, body: Body, context: Context): unknown => body(show, context) }
  const Show = actor({ type: 'shows', state: withLog, on, ...definition })
  const draft = new Draft(
    Show,
    'a',
    { row: undefined, version: 0 },
    { now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }) },
  )
  return { draft, call: body => draft.run({ name: 'call', args: body }) }
}

function recursiveCopy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, recursiveCopy(part)]))
}

/** Like `cloneDeep` of Lodash, it keeps prototypes, and shares objects of unknown kinds. */
function libraryCopy(value: object): object {
  if (Object.prototype.toString.call(value) !== '[object Object]') return value
  const copy = Object.create(Object.getPrototypeOf(value))
  for (const [name, part] of Object.entries(value)) copy[name] = libraryCopy(part)
  return copy
}

describe.each<[string, (show: State) => object]>([
  ['spread', show => ({ ...show })],
  ['rest', ({ title, ...rest }) => ({ title, ...rest })],
  ['Object.assign', show => Object.assign({}, show)],
  ['Object.entries', show => Object.fromEntries(Object.entries(show))],
  ['JSON', show => JSON.parse(JSON.stringify(show))],
  ['structuredClone', show => structuredClone(show)],
  ['a recursive function', show => recursiveCopy(show) as object],
  ['a library', libraryCopy],
])('a copy by %s', (kind, copy) => {
  const expected = { title: 'a', tickets: 499, saved: null, log: 0 }

  test.each([false, true])('[VD7] has numbers in a result, with alwaysStore: %s', alwaysStore => {
    const { draft, call } = open({ alwaysStore })
    const result = call(show => {
      show.tickets.add(-1)
      return { list: [copy(show), show], map: new Map([[1, copy(show)]]) }
    })
    expect(result).toStrictEqual({ list: [expected, expected], map: new Map([[1, expected]]) })
    const isDeep = kind === 'structuredClone' || kind === 'a recursive function'
    expect(draft.operations().filter(({ key }) => key.includes('#'))).toMatchObject([
      ...(isDeep ? [{ op: 'check' }] : []),
      { op: 'add', amount: -1 },
    ])
  })

  test.each<[string, Body]>([
    ['saga arguments', (show, { run }) => run(Mail, 'a', copy(show) as never)],
    ['an entry', show => show.log.append(copy(show))],
    ['a stored field', show => void Object.assign(show, { saved: [copy(show)] })],
  ])('[VD7] has numbers in %s', (_, body) => {
    const { draft, call } = open({})
    call(show => show.tickets.add(-1))
    call(body)
    expect(JSON.stringify(structuredClone(draft.operations()))).toContain(
      '{"title":"a","saved":null,"tickets":499,"log":0}',
    )
  })

  test('[VD8] can be assigned back until its counter changes', () => {
    const { call } = open({ state })
    call(show => {
      show.tickets.add(-1)
      Object.assign(show, copy(show), { title: 'b', saved: copy(show) })
    })
    const restore = (): unknown => call(show => Object.assign(show, show.saved))
    expect(restore()).toEqual({ title: 'a', tickets: 499, saved: null })
    call(show => {
      show.saved = copy(show)
    })
    call(show => show.tickets.add(-1))
    expect(restore).toThrow('omit tickets from a copy')
  })
})

const overdraw = (show: State): void => {
  try {
    show.tickets.add(-501)
  } catch {
    show.title = 'waiting list'
  }
}

test.each<[string, boolean, Body]>([
  ['an add', true, ({ tickets }) => tickets.value > 0 && tickets.add(-1)],
  ['a changed field', true, show => void Object.assign(show, { saved: show.tickets.value })],
  ['an entry', true, show => show.log.append(show.tickets.value)],
  ['a requested run', true, ({ tickets }, { run }) => run(Mail, `${tickets.value}`)],
  ['a deletion', true, ({ tickets }, { deleteActor }) => tickets.value > 0 && deleteActor()],
  ['a comparison', true, ({ tickets }) => Number(tickets) > 0 && tickets.add(-1)],
  ['a caught OutOfBounds', true, overdraw],
  ['an assigned number', true, show => void Object.assign(show, { title: 'b', tickets: 499 })],
  ['validatedValue', true, ({ tickets }) => tickets.validatedValue],
  ['an estimate', false, show => void Object.assign(show, { saved: show.tickets.estimate })],
  ['a stored spread', false, show => void Object.assign(show, { saved: { ...show } })],
  ['a call that only reads', false, ({ tickets }) => tickets.value],
])('[VD1, VD4] with %s, the commit of a batch checks the counter: %s', (_, isChecked, body) => {
  const { draft, call } = open({})
  call(show => show.tickets.add(-1))
  call(body)
  expect(() => call(show => show.tickets.add(-501))).toThrow('below 0')
  call(show => show.tickets.add(-1))
  expect(draft.counterChecks).toHaveLength(Number(isChecked))
})

test('[VD1] the commit of a timer checks the value that it has read', () => {
  const timers = { note: (show: State): void => void Object.assign(show, { saved: show.tickets.value }) }
  const Show = actor({ type: 'shows', state, timers, on: {} } as never)
  const row = { state: { title: 'a', saved: null }, timers: { note: 0 } }
  const now = () => ({ earliestMs: 1, latestMs: 1, wallMs: 1 })
  const draft = new Draft(Show, 'a', { row, version: 1, counters: { tickets: 7 } }, { now }).fireTimers()
  expect(draft.operations()).toContainEqual(expect.objectContaining({ op: 'check', equals: 7 }))
})

test('[VD7] a copy that stays in its method neither reads a counter nor changes the actor', () => {
  const { draft, call } = open({ alwaysStore: true })
  call(show => ({ ...show }).title)
  expect([draft.isDoubtful, draft.isChanged]).toEqual([false, false])
})

test('[VD7] a strict schema without the counters still accepts a stored copy', () => {
  const saved = z.strictObject({ title: z.string(), saved: z.null() }).nullable()
  const { call } = open({ state, schema: { state: z.strictObject({ title: z.string(), saved }) } })
  call(show => void Object.assign(show, { saved: { ...show } }))
  expect(call(show => show.saved)).toStrictEqual({ title: 'a', saved: null })
})

test('[VD8] other assignments, new counters and cycles are rejected', () => {
  const { call } = open({})
  for (const tickets of [7, counter(500), null])
    expect(() => call(show => void Object.assign(show, { tickets }))).toThrow('use tickets.add')
  expect(() => call(show => void Object.assign(show, { saved: counter() }))).toThrow('the state of shows')
  expect(() => call(show => void Object.assign(show, { saved: show }))).toThrow('the state of shows')
})

test('[VD7] data that resembles a counter is stored and returned unchanged', () => {
  const { call } = open({})
  const saved = { 'synod.field': 'value', value: 1 }
  call(show => void Object.assign(show, { saved }))
  expect(call(show => show.saved)).toStrictEqual(saved)
})

test('[VD8] another number is rejected, even if the arguments or the state contain it', () => {
  const on = {
    form: (show: State) => ({ ...show }),
    save: (show: State, form: object) => Object.assign(show, form),
  }
  const { draft } = open({ state, on })
  const run = (name: string, args?: object) => draft.run({ name, args }) as object
  const form = { ...run('form'), saved: { tickets: 7 } }
  expect(run('save', form)).toEqual({ title: 'a', tickets: 500, saved: { tickets: 7 } })
  expect(() => run('save', { ...form, tickets: 600 })).toThrow('use tickets.add')
  expect(() => run('save', { tickets: 7 })).toThrow('use tickets.add')
})

test.each([false, true])('[VD9] loops and copies omit hidden counters, with alwaysStore: %s', alwaysStore => {
  const { call } = open({ state, alwaysStore, enumerableCounters: false })
  const copy = { title: 'a', saved: null }
  expect(call(show => Object.keys(show))).toEqual(['title', 'saved'])
  expect(call(show => [{ ...show }, structuredClone(show), JSON.parse(JSON.stringify(show))])).toEqual([
    copy,
    copy,
    copy,
  ])
  call(show => {
    show.tickets.add(-1)
    show.saved = { ...show }
  })
  expect(call(show => show)).toStrictEqual({ title: 'a', saved: copy, tickets: 499 })
  expect(() => call(show => Object.assign(show, { tickets: 1 }))).toThrow(TypeError)
})

test('[VD9] enumerableCounters must be a boolean', () => {
  expect(() => open({ enumerableCounters: 'false' })).toThrow('enumerableCounters must be a boolean')
})
