import { promiseHooks } from 'node:v8'
import { expect, onTestFinished, test, vi } from 'vitest'
import { newWorkflow } from './model/state.ts'
import { Replay, type Run } from './replay.ts'
import { flow, range } from './workflows.fixture.ts'

test("[WF27] the promises of the host do not run under the hooks of a workflow's function", async () => {
  let isHooked = false
  const { createHook } = promiseHooks
  const spy = vi.spyOn(promiseHooks, 'createHook').mockImplementation(hooks => {
    const stop = createHook(hooks)
    isHooked = true
    return () => {
      isHooked = false
      stop()
    }
  })
  onTestFinished(() => spy.mockRestore())
  const seen = { host: new Set<boolean>(), workflow: new Set<boolean>() }
  const host = async () => {
    for (const _ of range(100)) seen.host.add((await undefined) ?? isHooked)
  }
  const Flow = flow(async () => void seen.workflow.add(isHooked))
  const run = { id: '', args: {}, steps: Flow.specs, workflow: newWorkflow() } as Run
  await Promise.all([host(), Replay.start(Flow, 'a', run, 0).then(host)])
  expect(seen).toEqual({ host: new Set([false]), workflow: new Set([true]) })
})

test('[WF26] a signal that reaches only a loser is noticed although the host has locked its stack traces', async () => {
  const limit = Error.stackTraceLimit
  Object.defineProperty(Error, 'stackTraceLimit', { value: 0, writable: false })
  onTestFinished(() => void Object.defineProperty(Error, 'stackTraceLimit', { value: limit, writable: true }))
  const Flow = flow(async ctx => {
    await Promise.race([ctx.receive('go'), ctx.sleep(1)])
    await ctx.sleep(1)
  })
  const run = { id: '', args: {}, steps: Flow.specs, workflow: newWorkflow() } as Run
  const replay = await Replay.start(Flow, 'a', run, 0)
  const entry = { kind: 'wait', state: 'done', closedMs: 1 } as const
  await replay.deliver({ ...entry, name: 'sleep#1' })
  await replay.deliver({ ...entry, name: 'go#1', accepts: ['go'], received: 'go' })
  expect([...replay.lostSignals.keys()]).toEqual(['go#1'])
})
