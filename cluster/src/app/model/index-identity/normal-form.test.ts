import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { minifySync } from 'rolldown/utils'
import { expect, test } from 'vitest'
import type { AnyFunction } from './captured.ts'
import { digest } from './constants.ts'
import { functionsModule } from './functions.fixture.ts'
import { normalForm } from './normal-form.ts'
import { sourceDigest } from './source-digest.ts'

/** The last statement is the result. */
const compile = (code: string): AnyFunction => new Function(code.replace(/^(.*;;)?/s, '$1return '))()
const formOf = (code: string): string | undefined => normalForm(compile(code), 2).digest

test('[OQ15] normal forms are distinct, stable, and survive minification', () => {
  const source = functionsModule.replaceAll('export const ', 'globalThis.')
  const formsOf = (code: string): (string | undefined)[] =>
    Object.values<AnyFunction>(runInNewContext(`{${code}}; functions`)).map(one => normalForm(one, 2).digest)
  const forms = formsOf(source)
  expect(new Set(forms.filter(Boolean)).size).toBe(forms.length)
  expect(formsOf(minifySync('index.js', source, { module: true }).code)).toEqual(forms)
  // Other releases compare these digests.
  expect(digest(forms.join())).toMatchInlineSnapshot(`"PNA3yPiySEpTu3O-85QW2K"`)
})

test.each([
  ['s => s.a ? 1 : 2', 'const cov = () => {};; s => { cov().f[0]++; return s.a ? (cov().b[0][0]++, 1) : 2 }'],
  ['s => s.a?.b', 's => { var t; return null === (t = s.a) || void 0 === t ? void 0 : t.b }'],
  ['s => s.a > 5', 'const m = { get A() { return n => n > 5 } };; e => (0, m.A)(e.a)'],
  [
    's => s.a',
    'const d = Object.defineProperty, n = (t,v)=>d(t,"name",{value:v,configurable:!0});; s => n(() => s.a, "f")()',
  ],
])('[OQ15] %s is recognized after compilation', (source, compiled) => {
  expect(formOf(source)).toBeDefined()
  expect(formOf(compiled)).toBe(formOf(source))
})

test.each([
  ['const t = @;; e => e.n > t', '100', '101'],
  ['const t = { a: { b: @ } };; e => e.n === t.a.b', '1', '"1"'],
  ['const t = new Set([@]);; e => t.has(e.n)', '1', '1, 2'],
  ['const t = @;; e => t.test(e.n)', '/a/', '/a/i'],
  ['const t = Math.@;; e => t(e.n)', 'floor', 'ceil'],
  ['const u = @, t = n => n + u;; e => e.list.map(t)', '1', '2'],
  ['const t = new Intl.DateTimeFormat("en", { timeZone: "@" });; e => t.format(e.n)', 'UTC', 'Asia/Tokyo'],
  ['const u = @, t = { add: n => n + u };; e => t.add(e.n)', '1', '2'],
  ['e => { e.a = @; return e }', '1', '2'],
  ['e => { delete e.@; return e }', 'a', 'b'],
  ['e => e.n @ null', '==', '==='],
  ['e => @', '!(e.n < 1)', 'e.n >= 1'],
  ['e => @', 'e.a + e.b + ""', '"" + e.a + e.b'],
  ['e => { @; return e.list[0] }', 'e.list.sort()', ''],
  ['e => { const a = e.list.pop(), b = e.list.pop(); return @ }', 'a', 'b'],
  ['e => { let n = 0; for (const x of e.list) { n += x; @ } return n }', 'break', ''],
  ['e => { let a = 0, b = 0; for (const x of e.list) { b = a; a = x } return @ }', 'a', 'b'],
  ['e => e.list.map(a => a.map(b => @))', 'a', 'b'],
  ['e => { let a = 1; { @ a = 2 } return a }', 'let', ''],
])('[OQ15] %s differs with %s and %s', (template, ...variants) => {
  const forms = variants.map(variant => formOf(template.replace('@', variant)))
  expect(new Set(forms.filter(Boolean)).size).toBe(2)
})

test('[OQ15] random expressions with the same form have the same results', () => {
  const literals = ['0', '1', '""', '"1"', '"u"', '"undefined"', 'null', 'undefined', 'true', '[]']
  const operators = fc.constantFrom(...'+ - * < > >= == != === !== && || ??'.split(' '))
  const expression = (depth: number): fc.Arbitrary<string> => {
    const leaf = fc.oneof(fc.constantFrom('a', 'b'), fc.constantFrom(...literals))
    if (depth === 0) return leaf
    const part = expression(depth - 1)
    const forms = [fc.tuple(part, operators, part), fc.tuple(fc.constantFrom('!', '-', '+', 'typeof'), part)]
    return fc.oneof(leaf, ...forms.map(form => form.map(parts => `(${parts.join(' ')})`)))
  }
  const values = literals.map(compile) as never[]
  const byForm = new Map<string, string>()
  for (const code of new Set(fc.sample(expression(3), 800))) {
    const target = compile(`(a, b) => ${code}`)
    const { digest = code } = normalForm(target, 2)
    const results = values
      .flatMap(a => values.map(b => target(a, b)))
      .map(one => `${typeof one}${one}`)
      .join()
    expect(results, code).toBe(byForm.get(digest) ?? results)
    byForm.set(digest, results)
  }
})

test.each([
  'const t = @;; e => { try { return e.n + t } catch { return 0 } }',
  'const t = n => n > @ ? t(n - 1) : n;; e => t(e.n)',
  'const t = [@];; e => { let n = 0; t.forEach(x => { n += x }); return n + e.n }',
  'const c = new Map(), t = @;; e => c.get(e.n) ?? c.set(e.n, e.n + t).get(e.n)',
  'const c = {}, t = @;; e => c[e.n] || (c[e.n] = e.n + t)',
  `const t = @;; e => [${'e.n > t, '.repeat(20)}]`,
])('[OQ16] %s is compared by its text and constants', template => {
  const [one, same, other] = ['1', '1', '2'].map(value => compile(template.replace('@', value))) as [
    AnyFunction,
    AnyFunction,
    AnyFunction,
  ]
  same({ n: 3 } as never)
  expect(normalForm(one, 1).obstacle).toMatch(/^it uses /)
  expect(sourceDigest(same)).toBe(sourceDigest(one))
  expect(sourceDigest(other)).not.toBe(sourceDigest(one))
})
