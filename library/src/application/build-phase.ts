/** [AP114] `next build` evaluates server modules in several processes, often on a machine with production data. */

import { warnOnce } from '@synod/cluster/config/warnings.ts'
import { feedMethods } from '../data/feeds/control.ts'
import type { Methods, Ref } from '../data/model/actors/definition.ts'
import { refTo } from '../data/model/actors/ref.ts'
import { constraintMethods } from '../data/transactions/constraint-control.ts'
import { runHandle } from '../runs/jobs/handle.ts'
import { queueMethods } from '../runs/jobs/queue-control.ts'
import { scheduleMethods } from '../runs/jobs/schedules.ts'
import { controlMethods } from '../runs/worker/control.ts'
import type { App } from './application.ts'

export function isBuilding(): boolean {
  const { NEXT_PHASE } = process.env
  return NEXT_PHASE === 'phase-production-build'
}

/** Calls `start`, which enables timers and the resumption of sagas, unless this process is part of a build. */
export function startBackgroundWork(start: () => void): void {
  if (isBuilding()) {
    warnOnce(
      'SYNOD_USED_IN_BUILD',
      'next build is using the application, so prerendered pages can contain its current data. Background work is ' +
        "disabled. To render at request time, first await connection() from 'next/server'.",
    )
  } else setImmediate(start)
}

/** Forwards a method to the object that `open` resolves to. */
export function deferredMethod<Target, Name extends keyof Target>(
  open: () => Promise<Target>,
  name: Name,
): Target[Name] {
  return (async (...args: unknown[]) => {
    const target = await open()
    return Reflect.apply(target[name] as () => unknown, target, args)
  }) as Target[Name]
}

/** An application that calls `open` only when it is used. */
export function deferredApp(open: () => Promise<App>): App {
  const control = <Part extends 'sagas' | 'queues' | 'schedules' | 'constraints' | 'feeds'>(
    part: Part,
    names: readonly (keyof App[Part])[],
  ): App[Part] =>
    Object.fromEntries(
      names.map(name => [
        name,
        deferredMethod<App[Part], typeof name>(async () => (await open())[part], name),
      ]),
    ) as never
  const sagas = control('sagas', controlMethods)
  return {
    get: (actor, key) =>
      refTo(actor, async ({ name, args }) => {
        const ref = (await open()).get(actor, key) as Ref<Methods>
        return (ref[name] as (args: unknown) => unknown)(args)
      }),
    async *watch(actor, keys, options) {
      yield* (await open()).watch(actor, keys, options)
    },
    transaction: deferredMethod(open, 'transaction'),
    run: deferredMethod(open, 'run'),
    once: deferredMethod(open, 'once'),
    read: deferredMethod(open, 'read'),
    entries: deferredMethod(open, 'entries'),
    list: deferredMethod(open, 'list'),
    find: deferredMethod(open, 'find'),
    count: deferredMethod(open, 'count'),
    aggregate: deferredMethod(open, 'aggregate'),
    exists: deferredMethod(open, 'exists'),
    query: deferredMethod(open, 'query'),
    search: deferredMethod(open, 'search'),
    prepareSearch: deferredMethod(open, 'prepareSearch'),
    erase: deferredMethod(open, 'erase'),
    check: deferredMethod(open, 'check'),
    migrate: deferredMethod(open, 'migrate'),
    async *stream(workflow, key, options) {
      yield* (await open()).stream(workflow, key, options)
    },
    start: deferredMethod(open, 'start'),
    startMany: deferredMethod(open, 'startMany'),
    handle: (definition, key) =>
      runHandle({ type: definition.type, key }, sagas, async () =>
        (await open()).handle(definition, key).result(),
      ),
    sagas,
    queues: control('queues', queueMethods),
    schedules: control('schedules', scheduleMethods),
    constraints: control('constraints', constraintMethods),
    feeds: control('feeds', feedMethods),
  }
}
