/** The hovered time. Each chart with a time axis shows it as a cursor. */

import { useSyncExternalStore } from 'react'
import { SharedValue } from '../hooks/shared-value.ts'

const hovered = new SharedValue<number>()

/** Unix milliseconds; undefined when the pointer leaves. */
export const hoverTime = hovered.set

export function useHoveredTime(): number | undefined {
  return useSyncExternalStore(hovered.subscribe, hovered.get)
}
