import { isDeepStrictEqual } from 'node:util'
import { expect, test, vi } from 'vitest'
import type { AnyFunction } from './captured.ts'
import { normalForm } from './normal-form.ts'
import { sourceDigest } from './source-digest.ts'

/** The last statement is the result. It can capture `given`. */
const compile = (code: string, given?: unknown): AnyFunction =>
  new Function('given', code.replace(/^(.*;;)?/s, '$1return '))(given)
const digestsOf = (target: AnyFunction): unknown[] => [normalForm(target, 1).digest, sourceDigest(target)]

test.each([
  'e => e.list.map(given => given.n).length > given',
  'e => { for (const given of e.list) if (given) return 0; return given }',
  'const t = Object.create({ a: given });; e => t[e.n]',
  'const t = { max: given, over(n) { return n > this.max } };; e => t.over(e.n)',
  'const t = { add: n => n + given };; e => t.add(e.n)',
  'const t = { get a() { return Number(given) } };; e => t[e.n]',
  'const t = { a: given };; e => { const { a } = t; return a }',
  'const t = { a: given };; e => { const { b, ...rest } = t; return rest.a }',
  'const t = n => { n = n * 2; return n };; e => t(given)',
])('[OQ15, OQ16] both digests of %s cover the captured value', code => {
  const digests = [1, 2].flatMap(given => digestsOf(compile(code, given)))
  expect(new Set(digests).size).toBe(4)
})

test.each([
  'const c = new Map(), cached = (map, n) => map.get(n) ?? map.set(n, n).get(n);; e => cached(c, e.n)',
  'const t = { c: {}, of(n) { return this.c[n] ??= n } };; e => t.of(e.n)',
  'const c = new (class { size = 0; add() { this.size++ } })();; e => { if (c.size < 9) c.add(); try {} finally {} }',
  'let t;; e => (t ??= new Set([1])).has(e.n)',
  'const t = { max: 1, id: Math.random() };; e => { const { max } = t; return e.n > max }',
])('[OQ16] %s has the same digests in every process, before and after use', code => {
  const used = compile(code)
  used({ n: 3 } as never)
  expect(digestsOf(used)).toEqual(digestsOf(compile(code)))
})

test('[OQ15] a function of node:util is identified by its name', () => {
  expect(normalForm(compile('e => given(e.list, [])', isDeepStrictEqual), 1).obstacle).toBeUndefined()
})

test('[OQ16] a getter that the function does not use has no effects', () => {
  const open = vi.fn()
  digestsOf(compile('const t = { max: 1, get db() { return given() } }, of = t => t.max;; e => of(t)', open))
  expect(open).not.toHaveBeenCalled()
})
