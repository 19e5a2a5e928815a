/** The hovered time. Each chart with a time axis shows it as a cursor. */
import { useSyncExternalStore } from 'react'

let hovered: number | undefined
const listeners = new Set<() => void>()

/** Unix milliseconds; undefined when the pointer leaves. */
export function hoverTime(atMs: number | undefined): void {
  if (atMs === hovered) return
  hovered = atMs
  for (const listener of listeners) listener()
}

export function useHoveredTime(): number | undefined {
  return useSyncExternalStore(listen, () => hovered)
}

function listen(listener: () => void): () => void {
  listeners.add(listener)
  return () => listeners.delete(listener)
}
