/** [WF1, WF6] Lets the function of a workflow run until it blocks. */
import { promiseHooks } from 'node:v8'
import { currentWorkflow } from '../calls/nested-calls.ts'

/** Shared by the activations of one tick. */
let drained: Promise<void> | undefined

/** Call it before resuming a function. Resolves when no microtasks are left. */
export function untilBlocked(): Promise<void> {
  drained ??= new Promise(resolve => {
    const settled: Promise<unknown>[] = []
    const stop = promiseHooks.onSettled(promise => {
      if (currentWorkflow() !== undefined) settled.push(promise)
    })
    const finish = (): void => {
      drained = undefined
      stop()
      // The function may await a helper only after later entries. Until then, its rejection must not end the process.
      for (const promise of settled) promise.catch(() => undefined)
      resolve()
    }
    // A tick that a microtask schedules runs after all microtasks. Replays resume only from microtasks.
    void Promise.resolve().then(() => process.nextTick(finish))
  })
  return drained
}
