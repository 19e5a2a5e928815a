import { tmpdir } from 'node:os'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { HeapGauge } from './heap-gauge.ts'
import { oldLimitBytes } from './heap-limit.ts'
import { CapacityMonitor, type CapacityPorts } from './monitor.ts'

afterEach(() => vi.restoreAllMocks())

/** Returns a function that reports after the quorum keyspaces have grown by a share of the heap. They take no real memory. */
function startMonitor() {
  const ports = {
    node: 'n1',
    folder: tmpdir(),
    onThisMachine: 1,
    stateSpace() {},
    groups: () => [],
    log() {},
  }
  const monitor = new CapacityMonitor(ports as unknown as CapacityPorts)
  onTestFinished(() => monitor.stop())
  const replica = { quorumBytes: 0 }
  monitor.tick({
    tell() {},
    turn: () => 0,
    space: () => ({ usedBytes: 0, spareBytes: 0 }),
    kernel: { figures: () => new Map([['replica', replica]]) },
  } as never)
  return (share: number) => {
    replica.quorumBytes += share * oldLimitBytes()
    return monitor.report()
  }
}

test('[FU1] an estimate that is too high causes a measurement, and no rejection', () => {
  const collections = vi.spyOn(HeapGauge.prototype, 'collectNow')
  const grow = startMonitor()
  for (let round = 0; round < 3; round++) expect(grow(0.9).lacks).not.toBe('heap')
  expect(collections).toHaveBeenCalledTimes(3)
})

test('[FU1] growth that cannot fill the heap forces no collection', () => {
  const collections = vi.spyOn(HeapGauge.prototype, 'collectNow')
  const grow = startMonitor()
  for (let round = 0; round < 3; round++) grow(0.05)
  expect(collections).not.toHaveBeenCalled()
})

test('[FU1] a nearly full node forces one collection per 3 % of growth', () => {
  const limitBytes = oldLimitBytes()
  vi.spyOn(HeapGauge.prototype, 'use').mockReturnValue({
    usedBytes: 0.599 * limitBytes,
    limitBytes,
    bufferBytes: 0,
  })
  const collections = vi.spyOn(HeapGauge.prototype, 'collectNow')
  const grow = startMonitor()
  for (let round = 0; round < 12; round++) grow(0.008)
  expect(collections).toHaveBeenCalledTimes(3)
})

test('[FU1] growth beyond the last limit forces no collection, because a measurement would reject nothing more', () => {
  const limitBytes = oldLimitBytes()
  vi.spyOn(HeapGauge.prototype, 'use').mockReturnValue({
    usedBytes: 0.8 * limitBytes,
    limitBytes,
    bufferBytes: 0,
  })
  vi.spyOn(HeapGauge.prototype, 'collect').mockReturnValue(false)
  const collections = vi.spyOn(HeapGauge.prototype, 'collectNow')
  expect(startMonitor()(0.1).lacks).toBe('heap')
  expect(collections).not.toHaveBeenCalled()
})
