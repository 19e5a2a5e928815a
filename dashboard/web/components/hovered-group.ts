/** The group under the pointer: in each picture, its marks stay and all others fade. */

import { useSyncExternalStore } from 'react'
import { SharedValue } from '../hooks/shared-value.ts'

const hovered = new SharedValue<string>()

/**
 * For everything that names or shows a group. A pointer that rests hovers nothing: after a click on a link, another page
 * may have come to stand below it.
 */
export function hoversGroup(group: string | undefined) {
  return { onPointerMove: () => hovered.set(group), onPointerLeave: () => hovered.set(undefined) }
}

/** Whether another group is under the pointer. */
export function useIsFaded(group: string | undefined): boolean {
  return useSyncExternalStore(hovered.subscribe, () => hovered.get() !== undefined && hovered.get() !== group)
}
