/** The group under the pointer: in each picture, its marks stay and all others fade. */
import { useSyncExternalStore } from 'react'

let hovered: string | undefined
const listeners = new Set<() => void>()

function hoverGroup(group: string | undefined): void {
  if (group === hovered) return
  hovered = group
  for (const listener of listeners) listener()
}

/**
 * For everything that names or shows a group. A pointer that rests hovers nothing: after a click on a link, another page
 * may have come to stand below it.
 */
export function hoversGroup(group: string | undefined) {
  return { onPointerMove: () => hoverGroup(group), onPointerLeave: () => hoverGroup(undefined) }
}

/** Whether another group is under the pointer. */
export function useIsFaded(group: string | undefined): boolean {
  return useSyncExternalStore(listen, () => hovered !== undefined && hovered !== group)
}

function listen(listener: () => void): () => void {
  listeners.add(listener)
  return () => listeners.delete(listener)
}
