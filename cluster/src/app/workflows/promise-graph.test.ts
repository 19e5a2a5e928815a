import { promiseHooks } from 'node:v8'
import { expect, onTestFinished, test, vi } from 'vitest'
import { newWorkflow } from '../model/workflows/state.ts'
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
