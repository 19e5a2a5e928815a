import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { expect, test } from 'vitest'
import { ClientCalls } from './metrics.ts'

const samplesOf = ({ metric }: ClientCalls, part: string) => metric.samples.filter(one => one.part === part)

test.each([
  ['unknown', new IndefiniteError('no response')],
  ['unavailable', new Unavailable('no quorum')],
  ['refused', new Error('sold out')],
])('[CN36] a failed call is measured as %s, and keeps its error', async (outcome, error) => {
  const times = [100, 350]
  const timer = new ClientCalls({ nowMs: () => times.shift() as number })
  await expect(timer.run('seats.hold', 'a', () => Promise.reject(error))).rejects.toBe(error)
  expect(samplesOf(timer, 'sum')).toMatchObject([{ labels: { call: 'seats.hold', outcome }, value: 0.25 }])
})

test('[CN36] names beyond the first 1,000 share a series', async () => {
  const timer = new ClientCalls({ nowMs: () => 0 })
  for (let at = 0; at <= 1_005; at++) await timer.run(`flows.item-${at % 1_005}`, 'a', async () => undefined)
  expect(samplesOf(timer, 'count').filter(({ value }) => value > 1)).toMatchObject([
    { labels: { call: 'flows.item-0' }, value: 2 },
    { labels: { call: 'other' }, value: 5 },
  ])
})
