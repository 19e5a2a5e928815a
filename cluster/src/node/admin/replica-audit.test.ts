import type { GroupAudit, Walk } from '@synod/actors'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ReplicaAudits } from './replica-audit.ts'

test('a paused audit continues with its cursor, and ends when it is abandoned', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  let open = 0
  function* walk(steps = Number.POSITIVE_INFINITY): Walk<GroupAudit> {
    open++
    try {
      for (let step = 0; step < steps; step++) yield
      return { stateHash: 'aa' } as GroupAudit
    } finally {
      open--
    }
  }
  const audits = new ReplicaAudits()
  const { signal } = new AbortController()
  const { cursor } = (await audits.run(walk(1), 0, signal)) as { cursor: string }
  expect(await audits.run(audits.resume(cursor) ?? walk(), 0, signal)).toEqual({ stateHash: 'aa' })
  expect(audits.resume(cursor)).toBeUndefined()

  expect(await audits.run(walk(), Number.POSITIVE_INFINITY, AbortSignal.abort())).toBeUndefined()
  for (let count = 0; count < 40; count++) await audits.run(walk(), 0, signal)
  expect(open).toBe(32)
  vi.runAllTimers()
  expect(open).toBe(0)
})
