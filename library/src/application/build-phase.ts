/** [AP114] `next build` evaluates server modules in several processes, often on a machine with production data. */

import { warnOnce } from '@synod/cluster/config/warnings.ts'
import type { Methods, Ref } from '../data/model/actors/definition.ts'
import { refTo } from '../data/model/actors/ref.ts'
import { runHandle } from '../runs/jobs/handle.ts'
import type { App } from './application.ts'
import { forwardedMethods } from './forwarding.ts'

export function isBuilding(): boolean {
  const { NEXT_PHASE } = process.env
  return NEXT_PHASE === 'phase-production-build'
}

/** Calls `start`, which enables timers and the resumption of runs, unless this process is part of a build. */
export function startBackgroundWork(start: () => void): void {
  if (isBuilding()) {
    warnOnce(
      'SYNOD_USED_IN_BUILD',
      'next build is using the application, so prerendered pages can contain its current data. Background work is ' +
        "disabled. To render at request time, first await connection() from 'next/server'.",
    )
  } else setImmediate(start)
}

/** An application that calls `open` only when it is used. */
export function deferredApp(open: () => Promise<App>): App {
  const methods = forwardedMethods(async call => call(await open()))
  return {
    ...methods,
    get: (actor, key) =>
      refTo(actor, async ({ name, args }) => {
        const ref = (await open()).get(actor, key) as Ref<Methods>
        return (ref[name] as (args: unknown) => unknown)(args)
      }),
    async *watch(actor, keys, options) {
      yield* (await open()).watch(actor, keys, options)
    },
    async *stream(workflow, key, options) {
      yield* (await open()).stream(workflow, key, options)
    },
    handle: (definition, key) =>
      runHandle({ type: definition.type, key }, methods.sagas, async () =>
        (await open()).handle(definition, key).result(),
      ),
  }
}
