import { expect, test } from 'vitest'
import { captureJson, copyOf, copyTree } from './copy.ts'

class Money {
  readonly parts = [1, 2]
  get cents(): number {
    return this.parts.length
  }
}
const bytes = Symbol('bytes')
class Id {
  readonly [bytes] = [7]
}
class Bound {
  count = 0
  readonly add = () => ++this.count
}
class Secret {
  #parts = [1]
  add(): number {
    return this.#parts.push(1)
  }
}

test('[AP4] copies have the classes of their originals, and share no parts with them', () => {
  const value = {
    when: new Date(5),
    map: new Map([[{ id: 1 }, new Set([[1]])]]),
    bytes: Buffer.from('hello'),
    money: new Money(),
    id: new Id(),
    error: Object.assign(new RangeError('no'), { details: { status: 409 } }),
    none: undefined,
    big: 5n,
  }
  const copy = copyOf(value)
  expect(copy).toStrictEqual(value)
  expect([copy.bytes.toString(), copy.money.cents, copy.error instanceof RangeError]).toEqual([
    'hello',
    2,
    true,
  ])
  copy.when.setTime(6)
  copy.map.clear()
  copy.bytes.fill(0)
  copy.money.parts.pop()
  copy.error.details.status = 500
  expect([value.when.getTime(), value.map.size, value.bytes.toString()]).toEqual([5, 1, 'hello'])
  expect([value.money.cents, value.error.details.status]).toEqual([2, 409])
})

test('[AP4] an object may refer to itself', () => {
  const node: { self?: unknown; none: undefined } = { none: undefined }
  node.self = node
  const copy = copyOf(node)
  expect(copy.self).toBe(copy)
  expect(copy).not.toBe(node)
})

test('[AP4] functions, and objects that only their class could copy, still work', () => {
  const given = {
    round: Math.floor,
    secret: new Secret(),
    bound: new Bound(),
    url: new URL('http://a/b'),
    wait: Promise.resolve(1),
  }
  const copy = copyOf(given)
  expect([copy.round(1.5), copy.secret.add(), copy.url.pathname]).toEqual([1, 2, '/b'])
  expect([copy.bound.add(), copy.bound.count]).toEqual([1, 1])
  return expect(copy.wait).resolves.toBe(1)
})

test('[AP4] copyTree keeps undefined fields, and shares no object with the original', () => {
  const create = () => ({ lease: null, trace: undefined, steps: [{ result: [1], at: new Date(1) }] })
  const original = create()
  const copy = copyTree(original)
  for (const { result, at } of original.steps) result.push(at.setTime(2))
  expect(copy).toStrictEqual(create())
})

test('[AP4] a result with plain dates is copied in one pass, and any other date keeps its fields', () => {
  const value = { at: new Date(5), list: [1] }
  expect(captureJson(value)?.value).toStrictEqual(value)
  expect(copyOf(value).at).not.toBe(value.at)
  expect(copyOf(Object.defineProperty([value], 'next', { value: 'a' }))).toHaveProperty('next', 'a')
  const shared = copyOf([value, value])
  expect(shared[0]).toBe(shared[1])
  const marked = Object.assign(new Date(5), { zone: 'UTC' })
  expect(copyOf({ marked }).marked.zone).toBe('UTC')
})
