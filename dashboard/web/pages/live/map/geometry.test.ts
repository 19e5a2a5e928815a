import { expect, test } from 'vitest'
import { partitions } from './cut.ts'
import { bundle, compactSize, cross, places, strandWidth, visiblePart } from './geometry.ts'

const area = { width: 740, height: 300 }
const node = { width: 140, height: 100 }

test('three nodes stand at the upper left, the upper right and the bottom', () => {
  const [n1, n2, n3] = places(3, area, node)
  expect(n1).toEqual({ x: 70, y: 50 })
  expect(n2).toEqual({ x: 670, y: 50 })
  expect(n3?.x).toBeCloseTo(370)
  expect(n3?.y).toBe(250)
})

test('a single node stands in the middle, and two stand side by side', () => {
  expect(places(1, area, node)).toEqual([{ x: 370, y: 150 }])
  const [n1, n2] = places(2, area, node)
  expect(n1?.y).toBe(150)
  expect([n1?.x, n2?.x]).toEqual([70, 670])
})

test.each([1, 2, 3, 4, 5, 6, 7])('%i nodes stay inside the area', count => {
  for (const { x, y } of places(count, area, node)) {
    expect(x).toBeGreaterThanOrEqual(70)
    expect(x).toBeLessThanOrEqual(670)
    expect(y).toBeGreaterThanOrEqual(50)
    expect(y).toBeLessThanOrEqual(250)
  }
})

test.each([4, 5, 6, 7])('%i nodes do not overlap', count => {
  for (const area of [
    { width: 312, height: 400 },
    { width: 342, height: 400 },
    { width: 512, height: 324 },
    { width: 752, height: 324 },
  ]) {
    const size = compactSize(area)
    const all = places(count, area, size)
    for (const one of all) {
      expect(
        all.filter(({ x, y }) => Math.abs(x - one.x) <= size.width && Math.abs(y - one.y) <= size.height),
      ).toEqual([one])
    }
  }
})

test('strands lie side by side, the first on the outside', () => {
  const { lines, outward, middle } = bundle({ x: 0, y: 50 }, { x: 600, y: 50 }, 3, { x: 300, y: 150 })
  expect(outward.y).toBe(-1)
  expect(middle).toEqual({ x: 300, y: 50 })
  expect(lines.map(([from]) => from.y)).toEqual([40, 50, 60])
})

test('a line is seen from the edge of one node to that of the other', () => {
  const line = [
    { x: 70, y: 50 },
    { x: 670, y: 50 },
  ] as const
  expect(visiblePart(line, node)).toEqual([
    { x: 140, y: 50 },
    { x: 600, y: 50 },
  ])
})

test('a strand grows with its messages, up to a bound', () => {
  expect(strandWidth(0)).toBe(1)
  expect(strandWidth(250)).toBe(3.5)
  expect(strandWidth(50_000)).toBe(6)
})

test('a line that is drawn across a link crosses it, and one beside it does not', () => {
  const link = [
    { x: 0, y: 0 },
    { x: 100, y: 0 },
  ] as const
  const drawn = (x: number) =>
    [
      { x, y: -10 },
      { x, y: 10 },
    ] as const
  expect(cross(link, drawn(50))).toBe(true)
  expect(cross(link, drawn(150))).toBe(false)
})

test('cuts around a node part it from all others with one fault', () => {
  const nodes = ['n1', 'n2', 'n3']
  expect(
    partitions(nodes, [
      ['n1', 'n3'],
      ['n2', 'n3'],
    ]),
  ).toEqual([{ kind: 'partition', sides: [['n1', 'n2'], ['n3']] }])
})

test('a single cut link of three parts only its ends', () => {
  expect(partitions(['n1', 'n2', 'n3'], [['n1', 'n2']])).toEqual([
    { kind: 'partition', sides: [['n1'], ['n2']] },
  ])
})

test('a cut inside a side is a fault of its own', () => {
  const cut = [
    ['n1', 'n4'],
    ['n2', 'n4'],
    ['n3', 'n4'],
    ['n1', 'n2'],
  ] as const
  expect(partitions(['n1', 'n2', 'n3', 'n4'], cut)).toHaveLength(4)
})
