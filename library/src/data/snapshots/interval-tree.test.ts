import fc from 'fast-check'
import { expect, test } from 'vitest'
import { contains } from '../replica/seek.ts'
import { type IntervalNode, IntervalTree } from './interval-tree.ts'

test('[LQ2] it finds the same intervals as a scan, through additions and deletions', () => {
  const position = fc.string({ unit: fc.constantFrom('a', 'b', '\0', '\uffff'), maxLength: 2 })
  const interval = fc.record({ from: position, to: fc.option(position, { nil: undefined }) })
  const steps = fc.array(fc.tuple(fc.oneof(interval, interval, fc.nat()), position), { minLength: 40 })
  fc.assert(
    fc.property(steps, steps => {
      const tree = new IntervalTree<number>()
      const nodes: IntervalNode<number>[] = []
      for (const [value, [step, at]] of steps.entries()) {
        if (typeof step === 'object') nodes.push(tree.add(step, value))
        else for (const node of nodes.splice(step % nodes.length, 1)) tree.delete(node)
        const found: number[] = []
        tree.visit(at, one => found.push(one))
        const expected = nodes.filter(node => contains({ ...node, reverse: false }, at))
        expect(found.sort()).toEqual(expected.map(node => node.value).sort())
      }
    }),
    { numRuns: 30 },
  )
})

test.each<[string, (at: number) => [string, string?]]>([
  ['disjoint', at => [`${at}a`, `${at}b`]],
  ['open-ended', at => [`z${at}`]],
  ['nested', at => ['', `0${at}`]],
  ['equal', () => ['0', '1']],
])('[LQ2] a search among 10,000 %s intervals needs few comparisons', (_, boundsOf) => {
  const tree = new IntervalTree<string>()
  tree.add({ from: '', to: undefined }, 'all')
  for (let at = 10_000; at < 20_000; at++) {
    const [from, to] = boundsOf(at)
    tree.add({ from, to }, 'other')
  }
  let comparisons = 0
  const found: string[] = []
  tree.visit({ valueOf: () => ++comparisons && '15000' } as never, value => found.push(value))
  expect(found).toEqual(['all'])
  expect(comparisons).toBeLessThan(300)
})
