/** [AP202] The option `runs` of `join`, `connect` and `simulate`, and its earlier name `sagas`. Also checks the entries of `actors`. */
import { inspect } from 'node:util'
import { usageError } from '@synod/runtime/protocol'
import { warnOnce } from '../../config/warnings.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Saga } from '../model/sagas/definition.ts'

interface RunTypes {
  readonly actors?: readonly unknown[]
  readonly runs?: readonly Saga[] | undefined
  readonly sagas?: readonly Saga[] | undefined
}

/** Returns options whose `sagas` has both lists. A member of an earlier release in this process reads only that name. */
export function mergeRunTypes<Options extends RunTypes>(caller: string, options: Options): Options {
  checkList(caller, 'actors', options?.actors)
  checkList(caller, 'sagas', options?.sagas)
  const runs = options?.runs
  if (runs === undefined) return options
  if (!Array.isArray(runs)) {
    // Earlier releases ignored this name, which a program may have mistaken for `seeds`.
    warnOnce(
      'SYNOD_UNKNOWN_OPTION',
      `${caller} ignores runs, unless it is an array of jobs, workflows and sagas`,
    )
    return options
  }
  checkList(caller, 'runs', runs)
  return { ...options, sagas: [...new Set([...(options.sagas ?? []), ...runs])] }
}

function checkList(caller: string, name: keyof RunTypes, list: unknown): void {
  if (!Array.isArray(list)) return
  for (const [at, entry] of (list as (Partial<Actor & Saga> | undefined)[]).entries()) {
    const home = Array.isArray(entry?.specs) ? 'runs' : entry?.definition === undefined ? undefined : 'actors'
    // Earlier releases register a definition of either kind from these lists.
    const acceptsBoth = name === 'sagas' || (name === 'actors' && caller === 'connect')
    if (home !== undefined && (home === name || acceptsBoth)) continue
    const where = `${caller}: ${name}[${at}]`
    if (home !== undefined) throw usageError(`${where} is ${entry?.type}, which belongs in \`${home}\``)
    const remedy =
      name === 'actors'
        ? 'actor(). A collection() or counter() is a field of the state of an actor'
        : 'job(), workflow() or saga()'
    throw usageError(`${where} is ${inspect(entry, { depth: 0 })}: use the result of ${remedy}`)
  }
}
