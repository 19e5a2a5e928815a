import { expect, onTestFinished, test, vi } from 'vitest'
import { attachAdmin } from '../../hosts/join/admin.ts'
import { queueLimits } from './concurrency.ts'
import { withService } from './sagas.fixture.ts'

test('[SG30, SG31] a backlog beyond the queue stays in its rows, is counted without reads, and completes', () => {
  const { runs } = queueLimits
  queueLimits.runs = 3
  onTestFinished(() => void Object.assign(queueLimits, { runs }))
  return withService(async service => {
    const gate = Promise.withResolvers<void>()
    const call = vi.fn(() => gate.promise)
    service.deploy({ slow: { call, concurrency: 1 } })
    const runs = Array.from({ length: 20 }, (_, n) => service.run(`k${n}`))
    await service.sleep(62_000)
    const { engine, groups } = service.app().wiring
    expect(engine.activeCount).toBeLessThanOrEqual(4)
    const attach = vi.fn()
    attachAdmin({ attach } as never, service.app())
    const reads = vi.spyOn(groups.all[0].changeStream, 'stored')
    expect(attach.mock.lastCall?.[0].stuck(2)).toMatchObject({ count: 20, sagas: [{}, {}] })
    expect(reads).toHaveBeenCalledTimes(3)
    gate.resolve()
    await Promise.all(runs)
    await service.until(() => service.app().wiring.openRuns().length === 0)
    expect(call).toHaveBeenCalledTimes(20)
  })
})
