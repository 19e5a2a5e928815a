import { expect, test } from 'vitest'
import { storedSizeOf } from '../../../data/model/values/tags.ts'
import { afterPublication, type Published, type PublisherRole, publishedLimits } from './publications.ts'

/** A concurrency limit, the role of its publisher, and the time in seconds. `stored` stands for a row that has limits, but no publications. */
type Publication = readonly [concurrency: number, role: PublisherRole | 'stored', atSeconds?: number]

function rowAfter(publications: readonly Publication[]): Published {
  let row: Published = { limits: null }
  for (const [concurrency, role, atSeconds = 0] of publications) {
    if (role === 'stored') row.limits = { concurrency }
    else row = afterPublication(row, { concurrency }, role, atSeconds * 1_000)
  }
  return row
}

const repeated = (concurrency: number, role: PublisherRole, ...seconds: number[]): Publication[] =>
  seconds.map(at => [concurrency, role, at])
const deployed: Publication[] = [
  [9, 'worker'],
  [2, 'worker'],
]
const rolledBack = [...deployed, ...repeated(9, 'worker', 0, 15, 30, 45, 60)]

test.each<[string, Publication[], number]>([
  [
    'the last producer, until a worker has run',
    [
      [2, 'producer'],
      [9, 'producer'],
      [2, 'producer'],
    ],
    2,
  ],
  [
    'a worker, although a producer has newer limits',
    [
      [2, 'producer'],
      [9, 'producer'],
      [2, 'worker'],
    ],
    2,
  ],
  [
    'a worker, whatever producers publish later',
    [[2, 'worker'], ...repeated(9, 'producer', 0, 20, 40, 60, 80)],
    2,
  ],
  ['the newer worker during a rolling deployment', [...deployed, [9, 'worker']], 2],
  [
    'the newer worker, although the row has no publication of its predecessor',
    [
      [9, 'stored'],
      [2, 'worker'],
      [9, 'worker'],
    ],
    2,
  ],
  [
    'the newer worker, which raises the limit',
    [
      [2, 'worker'],
      [9, 'worker'],
      [2, 'worker'],
    ],
    9,
  ],
])('[QU6] the limits are those of %s', (_name, publications, concurrency) =>
  expect(publishedLimits(rowAfter(publications))).toEqual({ concurrency }),
)

test.each<[string, Publication[], number]>([
  ['applies after a minute without the newer code', rolledBack, 9],
  [
    'does not apply while the newer code responds',
    [...deployed, ...repeated(9, 'worker', 0, 15, 30, 45), [2, 'worker', 50], [9, 'worker', 60]],
    2,
  ],
  ['does not apply after an outage of the cluster', [...deployed, ...repeated(9, 'worker', 0, 86_400)], 2],
  ['ends when the newer code returns', [...rolledBack, [2, 'worker', 61]], 2],
])('[QU22] a rollback %s', (_name, publications, concurrency) =>
  expect(publishedLimits(rowAfter(publications))).toEqual({ concurrency }),
)

test('[QU6] publications that agree, and those of an old producer, change nothing', () =>
  expect(rowAfter([...deployed, [2, 'worker', 15], [9, 'producer', 20]])).toStrictEqual(rowAfter(deployed)))

test('[QU6] the history is bounded, and producers cannot displace the limits of the workers from it', () => {
  const row = rowAfter([
    [1, 'worker'],
    ...Array.from({ length: 500 }, (_, at): Publication => [at + 2, 'producer']),
  ])
  expect(storedSizeOf(row)).toBeLessThan(5_000)
  expect(publishedLimits(row)).toEqual({ concurrency: 1 })
})
