import { expect, test, vi } from 'vitest'
import { exportFilter } from './sampling.ts'

const unsampled = { traceId: '4'.padEnd(32, '0'), parentId: '1'.repeat(16), sampled: false, tookMs: 50 }
const untraced = { ...unsampled, parentId: undefined }

test.each(['', 'parentbased_always_off'])(
  '[CT16] with the sampler "%s", the caller decides, except for failed and slow requests',
  name => {
    const isExported = exportFilter({ OTEL_TRACES_SAMPLER: name }, expect.unreachable)
    expect(isExported(unsampled, {})).toBe(false)
    expect(isExported({ ...unsampled, sampled: true }, {})).toBe(true)
    expect(isExported({ ...unsampled, tookMs: 1_000 }, {})).toBe(true)
    expect(isExported(unsampled, { error: 'unavailable' })).toBe(true)
  },
)

test.each([
  ['', '', true, 0],
  [' ParentBased_Always_Off ', '', false, 0],
  ['traceidratio', '0.99', true, 0],
  ['parentbased_traceidratio', '0', false, 0],
  ['traceidratio', '10%', true, 1],
  ['xray', '', true, 1],
])(
  '[CT16] the sampler "%s" with "%s" decides about requests without a parent',
  (name, ratio, expected, warnings) => {
    const log = vi.fn()
    const isExported = exportFilter({ OTEL_TRACES_SAMPLER: name, OTEL_TRACES_SAMPLER_ARG: ratio }, log)
    expect(isExported(untraced, {})).toBe(expected)
    expect(log).toHaveBeenCalledTimes(warnings)
  },
)
