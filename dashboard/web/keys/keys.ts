/** The keys of the page, in one register: `?` lists all that work now, and each can be turned off. */
import { useLayoutEffect, useRef } from 'react'

export interface Key {
  /** As in `KeyboardEvent.key`; two with a space between them are pressed one after the other: `g l`. */
  readonly key: string
  readonly words: string
  readonly act: () => void
}

const registered = new Set<{ current: readonly Key[] }>()
const storage = 'synod.keys.off'
const followsWithinMs = 1_000
let first = { key: '', atMs: 0 }

/** The keys work while the component is shown. Of two with the same name, the last one wins. */
export function useKeys(keys: readonly Key[]): void {
  const latest = useRef(keys)
  latest.current = keys
  // From the first picture on: a busy page runs other effects later.
  useLayoutEffect(() => {
    registered.add(latest)
    return () => {
      registered.delete(latest)
    }
  }, [])
}

export function allKeys(): readonly Key[] {
  const byName = new Map(
    [...registered].flatMap(({ current }) => current.map(key => [key.key, key] as const)),
  )
  return [...byName.values()]
}

export function isOff(key: string): boolean {
  return offKeys().includes(key)
}

export function turn(key: string, isOn: boolean): void {
  const others = offKeys().filter(off => off !== key)
  localStorage.setItem(storage, JSON.stringify(isOn ? others : [...others, key]))
}

function offKeys(): readonly string[] {
  const saved: unknown = JSON.parse(localStorage.getItem(storage) ?? '[]')
  return Array.isArray(saved) ? saved : []
}

/** Call once. */
export function listenToKeys(target: Document): void {
  target.addEventListener('keydown', event => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return
    if (event.target instanceof Element && isTaken(event.target, event.key)) return
    const isSecond = event.timeStamp - first.atMs < followsWithinMs
    const keys = allKeys()
    const named = (name: string) => keys.find(({ key }) => key === name && !isOff(name))
    const found = (isSecond ? named(`${first.key} ${event.key}`) : undefined) ?? named(event.key)
    first = { key: event.key, atMs: event.timeStamp }
    if (found === undefined) return
    event.preventDefault()
    found.act()
  })
}

/** Where people type, letters are text; a menu has keys of its own; and a button is pressed by space and Enter. */
function isTaken(element: Element, key: string): boolean {
  if (element.closest('input, textarea, select, [contenteditable], [role=listbox], [role=menu]') !== null)
    return true
  return (key === ' ' || key === 'Enter') && element.closest('button, a, summary') !== null
}
