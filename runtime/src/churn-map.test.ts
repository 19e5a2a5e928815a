import fc from 'fast-check'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { ChurnMap } from './churn-map.ts'
import { copyOf, textOf } from './simulation/search/plain.ts'

const key = fc.integer({ min: 0, max: 9 })
const step = fc.oneof(
  fc.record({ do: fc.constant('set' as const), key, value: fc.option(fc.integer(), { nil: undefined }) }),
  fc.record({ do: fc.constant('delete' as const), key }),
  fc.record({ do: fc.constant('clear' as const) }),
)

describe('a map for keys that come and go', () => {
  test('behaves like a Map under any operations', () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 200 }), steps => {
        const churn = new ChurnMap<number, number | undefined>()
        const map = new Map<number, number | undefined>()
        for (const one of steps) {
          if (one.do === 'set') for (const either of [churn, map]) either.set(one.key, one.value)
          else if (one.do === 'delete') expect(churn.delete(one.key)).toBe(map.delete(one.key))
          else for (const either of [churn, map]) either.clear()
          expect([
            churn.size,
            [...churn],
            [...churn.keys()],
            [...churn.values()],
            [...churn.entries()],
          ]).toEqual([map.size, [...map], [...map.keys()], [...map.values()], [...map.entries()]])
          for (let at = 0; at < 10; at++) {
            expect([churn.has(at), churn.get(at)]).toEqual([map.has(at), map.get(at)])
          }
        }
        const each: unknown[] = []
        churn.forEach((value, at, of) => {
          each.push([at, value], of)
        })
        expect(each).toEqual([...map].flatMap(pair => [pair, churn]))
      }),
    )
  })

  test('behaves like a Map when entries are deleted or added during iteration', () => {
    const walked = [new ChurnMap<string, number>(), new Map<string, number>()].map(map => {
      for (const name of ['a', 'b', 'c']) map.set(name, 1)
      const seen: unknown[] = []
      for (const [name, value] of map) {
        seen.push([name, value])
        if (name === 'a') map.delete('b')
        if (name === 'a') map.set('d', 2)
      }
      return seen
    })
    expect(walked[0]).toEqual(walked[1])
    expect(walked[0]).toEqual([
      ['a', 1],
      ['c', 1],
      ['d', 2],
    ])
  })

  test('keeps its entries and their order over many deletes, also under an iterator that has begun', () => {
    const walked = [new ChurnMap<number, number>(), new Map<number, number>()].map(map => {
      let next = 0
      const pass = () => {
        for (const end = next + 10_000; next < end; next++) map.set(next, -next).delete(next - 3)
      }
      pass()
      const keys = map.keys()
      const first = keys.next().value
      pass()
      const rest = [...keys]
      pass()
      return [first, rest, [...map]]
    })
    expect(walked[0]).toEqual(walked[1])
  })

  test('moves to a new table now and then, and again once an iterator has ended', () => {
    const churn = new ChurnMap([[-1, 0]])
    let tables = 0
    const construct = (...[target, args]: Parameters<typeof Reflect.construct>) => {
      tables++
      return Reflect.construct(target, args)
    }
    vi.stubGlobal('Map', new Proxy(Map, { construct }))
    onTestFinished(() => void vi.unstubAllGlobals())
    const tablesOfPass = () => {
      tables = 0
      for (let key = 0; key < 10_000; key++) churn.set(key, 0).delete(key)
      return tables
    }
    expect(tablesOfPass()).toBe(2)
    for (const _ of churn) expect(tablesOfPass()).toBe(0)
    expect(tablesOfPass()).toBe(3)
  })

  test('is a Map to code that copies states, prints them or builds another map from it', () => {
    const churn = new ChurnMap<string, object>()
    churn.set('gone', {}).set('a', { b: 1 }).delete('gone')
    const map = new Map([['a', { b: 1 }]])
    expect(copyOf(churn)).toEqual(map)
    expect(textOf(churn)).toBe(textOf(map))
    expect([...new ChurnMap(new Map(churn))]).toEqual([...map])
  })
})
