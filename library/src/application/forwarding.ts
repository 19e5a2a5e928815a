/** For an `App` that stands for another one, which it opens or chooses at each call. */

import { feedMethods } from '../data/feeds/control.ts'
import { fileMethods } from '../data/files/control.ts'
import { constraintMethods } from '../data/transactions/constraint-control.ts'
import { queueMethods } from '../runs/jobs/queue-control.ts'
import { scheduleMethods } from '../runs/jobs/schedules.ts'
import { controlMethods } from '../runs/worker/control.ts'
import type { App } from './application.ts'

const appMethods = [
  'transaction',
  'run',
  'start',
  'startMany',
  'once',
  'read',
  'entries',
  'list',
  'find',
  'count',
  'aggregate',
  'exists',
  'query',
  'search',
  'prepareSearch',
  'erase',
  'check',
  'migrate',
] as const

/** All methods that return a promise. `forward` passes the application to each of their calls. */
export function forwardedMethods(
  forward: (call: (app: App) => Promise<unknown>) => Promise<unknown>,
): Omit<App, 'get' | 'handle' | 'watch' | 'stream'> {
  const methodsOf = <Part, Name extends keyof Part>(
    partOf: (app: App) => Part,
    names: readonly Name[],
  ): Pick<Part, Name> => {
    const call = (name: Name, ...args: unknown[]): Promise<unknown> =>
      forward(app => Reflect.apply(partOf(app)[name] as () => Promise<unknown>, partOf(app), args))
    return Object.fromEntries(names.map(name => [name, call.bind(undefined, name)])) as never
  }
  return {
    ...methodsOf(app => app, appMethods),
    sagas: methodsOf(app => app.sagas, controlMethods),
    queues: methodsOf(app => app.queues, queueMethods),
    schedules: methodsOf(app => app.schedules, scheduleMethods),
    constraints: methodsOf(app => app.constraints, constraintMethods),
    feeds: methodsOf(app => app.feeds, feedMethods),
    files: methodsOf(app => app.files, fileMethods),
  }
}
