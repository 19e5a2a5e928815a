import { expect, test, vi } from 'vitest'
import { exportFilter } from './sampling.ts'

const untraced = {
  traceId: '4'.padEnd(32, '0'),
  spanId: '2'.repeat(16),
  route: 'GET /',
  parentId: undefined,
  sampled: false,
}
const unsampled = { ...untraced, parentId: '1'.repeat(16) }

test.each([
  ['', false, true],
  ['parentbased_always_off', false, true],
  ['always_on', true, true],
  ['always_off', false, false],
])('the sampler "%s" alone decides about requests with a parent', (name, ifUnsampled, ifSampled) => {
  const isExported = exportFilter({ OTEL_TRACES_SAMPLER: name }, expect.unreachable)
  expect(isExported(unsampled)).toBe(ifUnsampled)
  const failed = { ...unsampled, tookMs: 5_000, status: 503 }
  expect(isExported(failed)).toBe(ifUnsampled)
  expect(isExported({ ...unsampled, sampled: true })).toBe(ifSampled)
  expect(isExported({ ...untraced, sampled: true })).toBe(ifSampled)
})

test.each([
  ['', '', true, 0],
  [' ParentBased_Always_Off ', '', false, 0],
  ['traceidratio', '0.99', true, 0],
  ['parentbased_traceidratio', '0', false, 0],
  ['traceidratio', '10%', true, 1],
  ['xray', '', true, 1],
])(
  'the sampler "%s" with "%s" decides about requests without a parent',
  (name, ratio, expected, warnings) => {
    const log = vi.fn()
    const isExported = exportFilter({ OTEL_TRACES_SAMPLER: name, OTEL_TRACES_SAMPLER_ARG: ratio }, log)
    expect(isExported(untraced)).toBe(expected)
    expect(log).toHaveBeenCalledTimes(warnings)
  },
)
