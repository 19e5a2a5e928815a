/** Checks that each register of a history is linearizable, with the checker that `cluster verify` uses. */
import { assert } from '@synod/runtime/protocol'
import type { RegisterOperation } from '../../../cli/src/verify/checkers/history.ts'
import { checkLinearizability } from '../../../cli/src/verify/checkers/linearizability.ts'

/** How many operations are shown of a history that is not linearizable. */
const shownOperations = 20

/** Throws if a history is not linearizable, and shows the operations that lead to the first impossible answer. */
export function assertLinearizable(history: readonly RegisterOperation[]): void {
  const checked = checkLinearizability(history)
  if (checked.verdict === 'ok') return
  assert(checked.verdict === 'violated', `register ${checked.key}: no answer, ${JSON.stringify(checked)}`)
  const lines = checked.prefix.slice(-shownOperations).map(one => JSON.stringify(one))
  const impossible = JSON.stringify(checked.impossible)
  assert(false, `register ${checked.key}: no order explains ${impossible}, after\n${lines.join('\n')}`)
}
