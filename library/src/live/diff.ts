/** Describes a JSON text by the ranges that it shares with an earlier one. It takes linear time, and finds rows that have moved. */
import type { Patch } from '../browser/protocol.ts'

/** A match starts from this many characters after a comma. */
const anchorLength = 48
/** It limits the time and the memory for a long list of numbers. */
const maxAnchors = 50_000

export function diff(before: string, after: string): Patch {
  const forward = (from: number, to: number, max: number): number => {
    let length = 0
    while (length < max && before.charCodeAt(from + length) === after.charCodeAt(to + length)) length += 1
    return length
  }
  const backward = (from: number, to: number, max: number): number => {
    let length = 0
    while (length < max && before.charCodeAt(from - length - 1) === after.charCodeAt(to - length - 1))
      length += 1
    return length
  }
  const shorter = Math.min(before.length, after.length)
  const prefix = forward(0, 0, shorter)
  const suffix = backward(before.length, after.length, shorter - prefix)
  const end = after.length - suffix
  const anchors = anchorsIn(before, prefix, before.length - suffix)
  const patch: Patch[number][] = [[0, prefix]]
  let done = prefix
  for (let at = after.indexOf(',', done), count = 0; at !== -1 && at < end && count < maxAnchors; count++) {
    const from = anchors.get(after.slice(at, at + anchorLength))
    if (from !== undefined) {
      const [back, ahead] = [backward(from, at, Math.min(from, at - done)), forward(from, at, end - at)]
      patch.push(after.slice(done, at - back), [from - back, from + ahead])
      done = at + ahead
    }
    at = after.indexOf(',', Math.max(done, at + 1))
  }
  patch.push(after.slice(done, end), [before.length - suffix, before.length])
  return patch.filter(part => part !== '')
}

/** An anchor that occurs twice has no position, because it would match the same fields of another row. */
function anchorsIn(text: string, start: number, end: number): ReadonlyMap<string, number | undefined> {
  const anchors = new Map<string, number | undefined>()
  const step = Math.ceil((end - start) / maxAnchors)
  for (let at = text.indexOf(',', start); at !== -1 && at < end; at = text.indexOf(',', at + step)) {
    const anchor = text.slice(at, at + anchorLength)
    anchors.set(anchor, anchors.has(anchor) ? undefined : at)
  }
  return anchors
}
