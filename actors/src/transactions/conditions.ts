/** Evaluates a `check`. */
import { type Json, sameJson, shownValue } from '@synod/runtime/protocol'
import type { Condition } from './operations.ts'
import type { Stored } from './rows.ts'

/** [TX84] Whether two rows of an application are equal, in whichever form each has its state. */
export function sameRow(one: Json, other: Json): boolean {
  return sameJson(shownValue(one), shownValue(other))
}

/** Describes the first condition that does not hold; undefined if all hold. */
export function failedCondition(
  condition: Condition,
  now: Stored | undefined,
  isSame = sameJson,
): string | undefined {
  const { equals, exists, atLeast, version } = condition
  if (equals !== undefined && !(now !== undefined && isSame(now.value, equals))) return 'is another value'
  if (exists !== undefined && exists !== (now !== undefined)) return exists ? 'does not exist' : 'exists'
  if (atLeast !== undefined && !(typeof now?.value === 'number' && now.value >= atLeast)) {
    return `is not at least ${atLeast}`
  }
  if (version !== undefined && version !== (now?.version ?? 0)) {
    return `is at version ${now?.version ?? 0}, not ${version}`
  }
  return undefined
}
