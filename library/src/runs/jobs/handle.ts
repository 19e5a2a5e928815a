/** The handle of a run (JB2). */

import { rejectOptions } from '@synod/cluster/config/unknown-options.ts'
import type { Json } from '@synod/runtime/protocol'
import { checkKey } from '../../data/model/actors/keys.ts'
import type { StorableReceiver } from '../../data/model/values/storable.ts'
import type { SagaStatus } from '../journal/status.ts'
import type { CancelOptions, SagaControl } from '../worker/control.ts'
import type { RunName } from '../worker/journal-store.ts'

/** A reference to the run of a job, saga or workflow. It works on any process, until the run's key expires. */
export interface RunHandle<Result = unknown> {
  /** The name of its type. */
  readonly type: string
  /** Pass it to `handle` to get the same run again. */
  readonly key: string
  /** Resolves to undefined if the key is unknown or has expired. */
  status(): Promise<SagaStatus | undefined>
  /** Waits for the outcome. It throws the errors of `run`, and `SagaCommandRejected` if the key is unknown or has expired. */
  result(this: StorableReceiver<Result>): Promise<Result>
  /** The value that the running attempt of a job last passed to `progress`, if any. */
  progress(): Promise<Json | undefined>
  /** Like `sagas.cancel`. */
  cancel(reason?: string, options?: CancelOptions): Promise<SagaStatus>
}

/** @internal */
export function runHandle<Result>(
  { type, key }: RunName,
  control: SagaControl,
  result: () => Promise<Result>,
): RunHandle<Result> {
  checkKey(type, key, `the key of a run of ${type}`)
  return {
    type,
    key,
    result: async (surplus?: unknown) => {
      // `ctx.step(name, handle.result)` passes the context of the step.
      if (!Object.hasOwn(Object(surplus), 'attempt')) rejectOptions('result', surplus)
      return result()
    },
    status: () => control.status({ type }, key),
    progress: async () => (await control.status({ type }, key))?.progress,
    cancel: (reason, options) => control.cancel({ type }, key, reason, options),
  }
}
