import { expect, test, vi } from 'vitest'
import { CallPacer } from './call-pacer.ts'
import { CallRunner, inBackground } from './call-runner.ts'

test("[FN8] a rejected call counts, unless it is background work, part of a run, or an operator's request", async () => {
  const environment = { nowMs: () => 0, schedule: () => () => undefined }
  const countRejected = vi.fn()
  const calls = new CallRunner({
    environment,
    pacer: new CallPacer({ ...environment, defer: setImmediate }),
    deadlineMs: 1_000,
    // No call fits into this heap.
    heap: { limitBytes: 0, usedBytes: () => 0, oldUsedBytes: () => 0 },
    cluster: {},
    log: { run: vi.fn(), countRejected },
    spanAttributes: undefined,
    begin: async () => 0,
    renewLeasesIfBlocked: () => undefined,
  })
  const call = async () => undefined
  for (const details of [inBackground, { label: 'job mails' }])
    await expect(calls.admit('seats.hold', 'a1', call, undefined, details)).rejects.toThrow('no memory')
  await expect(calls.unrecorded(call)).rejects.toThrow('no memory')
  expect(countRejected).not.toHaveBeenCalled()
  await expect(calls.admit('seats.hold', 'a1', call)).rejects.toThrow('no memory')
  expect(countRejected).toHaveBeenCalledOnce()
})
