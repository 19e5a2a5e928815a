/** [AP202] The option `runs` of `join`, `connect` and `simulate`, and its earlier name `sagas`. */
import { inspect } from 'node:util'
import { usageError } from '@synod/runtime/protocol'
import { warnOnce } from '../../config/warnings.ts'
import type { Saga } from '../model/sagas/definition.ts'

interface RunTypes {
  readonly runs?: readonly Saga[] | undefined
  readonly sagas?: readonly Saga[] | undefined
}

/** Returns options whose `sagas` has both lists. A member of an earlier release in this process reads only that name. */
export function mergeRunTypes<Options extends RunTypes>(caller: string, options: Options): Options {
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
  for (const [at, definition] of runs.entries()) {
    if (Array.isArray(definition?.specs)) continue
    const given = inspect(definition, { depth: 0 })
    throw usageError(`${caller}: runs[${at}] is ${given}: use the result of job(), workflow() or saga()`)
  }
  return { ...options, sagas: [...new Set([...(options.sagas ?? []), ...runs])] }
}
