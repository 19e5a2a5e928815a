/** [TX62] 0.6.0 labels the placeholder of a deleted actor like an actor in its initial state. */
import type { Json } from '@synod/runtime/protocol'
import { entriesIn, type IndexLabels } from '../concurrency/ranges.ts'
import type { ApplyContext } from '../replicated/state-machine.ts'
import type { Operation } from '../transactions/operations.ts'
import { oldRules } from './old-rules.ts'

/** Later releases label the key in this index whenever an actor is created or deleted. */
const keyIndex = 0

/** Undefined if the write has no labels, or if they may omit a change. `before`: the value that it replaces. */
export function trustedLabels(
  write: Operation,
  before: Json | undefined,
  { clusterVersion }: ApplyContext,
): IndexLabels | undefined {
  const labels = 'indexLabels' in write ? write.indexLabels : undefined
  if (write.op !== 'put' || holdsActor(before) === holdsActor(write.value)) return labels
  return !oldRules(clusterVersion).trustsPlaceholderLabels && entriesIn(labels, keyIndex)?.length === 0
    ? undefined
    : labels
}

function holdsActor(value: Json | undefined): boolean {
  return value !== undefined && Object(value).isPlaceholder !== true
}
