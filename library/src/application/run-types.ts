/** [AP202] Checks the entries of the options `actors` and `runs` of `join`, `connect` and `simulate`. */

import { isDeepStrictEqual } from 'node:util'
import * as is from '@synod/cluster/config/option-rules.ts'
import { invalidOption } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import type { Actor } from '../data/model/actors/definition.ts'
import { internalTypes } from '../data/model/internal-types.ts'
import type { Saga } from '../runs/journal/definition.ts'
import type { Queue } from '../runs/queues/model/definition.ts'
import { queuesOf } from '../runs/worker/start-request.ts'

/** `checkRunTypes` checks the elements. */
export const actorsRule = is.required(is.rule('an array of results of actor()', Array.isArray))

interface RunTypes {
  readonly actors?: readonly unknown[]
  readonly runs?: readonly Saga[] | undefined
}

export function checkRunTypes(caller: string, options: RunTypes): void {
  checkList(caller, 'actors', options?.actors)
  if (options?.runs !== undefined && !Array.isArray(options.runs))
    throw invalidOption(`${caller}: runs`, options.runs, 'use an array of jobs, workflows and sagas')
  checkList(caller, 'runs', options?.runs)
}

function checkList(caller: string, name: keyof RunTypes, list: unknown): void {
  if (!Array.isArray(list)) return
  for (const [at, entry] of (list as (Partial<Actor & Saga> | undefined)[]).entries()) {
    const home = Array.isArray(entry?.specs) ? 'runs' : entry?.definition === undefined ? undefined : 'actors'
    if (home === name) continue
    const where = `${caller}: ${name}[${at}]`
    if (home !== undefined) throw usageError(`${where} is ${entry?.type}, which belongs in \`${home}\``)
    const remedy =
      name === 'actors'
        ? 'actor(). A collection() or counter() is a field of the state of an actor'
        : 'job(), workflow() or saga()'
    throw invalidOption(where, entry, `use the result of ${remedy}`)
  }
}

/** [AP90] Throws a `TypeError` if two definitions would share their data. Returns the queues of the runs. */
export function checkDefinitions(actors: readonly Actor[], runs: readonly Saga[] = []): readonly Queue[] {
  const all = new Set([...actors, ...runs, ...internalTypes.map(type => ({ type }))])
  for (const [type, same] of Map.groupBy(all, ({ type }) => type))
    if (same.length > 1) throw usageError(`two definitions have the type ${type}: rename one`)
  const queues = runs.flatMap(queuesOf)
  // A queue has no code, so equal ones are interchangeable.
  for (const [name, same] of Map.groupBy(queues, ({ name }) => name)) {
    if (same.every(({ limits }) => isDeepStrictEqual(limits, same[0]?.limits))) continue
    throw usageError(`two queues are named ${name}, and have different limits: rename one, or use one queue`)
  }
  return queues
}
