/** [SG26] Runs the `when` and `at` functions of a step. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkValue } from '@synod/cluster/config/unknown-options.ts'
import { synchronous } from '@synod/runtime/protocol'
import { isWait, type Saga, type Steps } from './definition.ts'
import { messageOf } from './errors.ts'
import type { Evaluated } from './events.ts'
import type { StepRecord } from './journal.ts'

/** Never throws. The definition must support the step (SG5). */
export function evaluate({ steps }: Saga, record: StepRecord, input: never, key: string): Evaluated {
  const { name, hasCondition, hasDate, atMs } = record
  const step = steps[name] as Steps[string]
  try {
    if (hasCondition && !synchronous(step.when?.(input, key), '`when` of step ', name)) {
      return { type: 'evaluated', isOmitted: true }
    }
    if (!hasDate || atMs !== undefined || !isWait(step)) return { type: 'evaluated' }
    const date = synchronous(step.at?.(input, key), '`at` of step ', name)
    return { type: 'evaluated', atMs: unixMsOf(`the date of step ${name}`, date) }
  } catch (error) {
    return { type: 'evaluated', error: messageOf(error) }
  }
}

/** Throws a `TypeError` that starts with `what`. */
export function unixMsOf(what: string, date: unknown): number {
  return new Date(checkValue(what, date, is.date) as Date | number).getTime()
}
