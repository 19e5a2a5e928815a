import { expect, test } from 'vitest'
import { ThroughputMeter } from './throughput.ts'

test('throughput covers at most a minute, and is unknown after a gap or a restore', () => {
  const meter = new ThroughputMeter()
  const rate = (seconds: number, admitted: number): number | undefined =>
    meter.sample([{ name: 'mail', admitted }], seconds * 1_000).perSecond.get('mail')
  expect([rate(0, 500), rate(0.1, 510), rate(10, 600), rate(70, 660)]).toEqual([undefined, undefined, 10, 1])
  expect([rate(200, 900), rate(202, 900)]).toEqual([undefined, 0])
  expect([rate(204, 100), rate(206, 104)]).toEqual([undefined, 2])
})
