/** Searches lessons, one cell of a table after the other. What has an answer soon comes first. */
import { judge, type Lesson, lessons, Play } from '@synod/cli/lab'
import type { Finding } from './findings.ts'

type Tell = (finding: Finding) => void

/** When a cell of the table is given up: after this time, if so many situations were seen. */
export interface Patience {
  readonly maxMs: number
  readonly minStates: number
}

const everyMs = 500
/** Most cells have an answer by then. The others wait until all have had their turn. */
const quick: Patience = { maxMs: 1_000, minStates: 0 }

const first: (() => void)[] = []
const later: (() => void)[] = []
let isAtWork = false

/** It pauses after each cell, so that a page can do something else. */
export function search(name: string, patience: Patience, tell: Tell): void {
  const lesson = lessons.find(one => one.name === name)
  if (lesson === undefined) return
  const { overTime, troubles } = lesson
  const protocols = Object.entries(lesson.protocols)
  if (overTime !== undefined) {
    for (const [protocol, { type }] of protocols) {
      for (const away of ['shop', 'stock'] as const)
        first.push(() => tell({ lesson: name, protocol, away, trial: overTime(type, away) }))
    }
  }
  for (const trouble of Object.keys(troubles)) {
    for (const [protocol] of protocols) {
      const look = (limit: Patience) => hasEnded(lesson, protocol, trouble, limit, tell)
      first.push(() => {
        if (!look(quick)) later.push(() => look(patience))
      })
    }
  }
  if (!isAtWork) setTimeout(next)
  isAtWork = true
}

function next(): void {
  const job = first.shift() ?? later.shift()
  job?.()
  isAtWork = job !== undefined
  if (isAtWork) setTimeout(next)
}

/** Tells what it finds. False if it was given up. */
function hasEnded(lesson: Lesson, protocol: string, trouble: string, limit: Patience, tell: Tell): boolean {
  const [type, kind] = [lesson.protocols[protocol]?.type, lesson.troubles[trouble]]
  if (type === undefined || kind === undefined) return true
  const cell = { lesson: lesson.name, protocol, trouble }
  const startedMs = performance.now()
  let reportedMs = startedMs
  let isOut = false
  const { states, result, bound, harm } = judge(lesson, type, kind, found => {
    const nowMs = performance.now()
    if (nowMs - reportedMs > everyMs) {
      tell({ ...cell, states: found })
      reportedMs = nowMs
    }
    isOut = nowMs - startedMs > limit.maxMs && found >= limit.minStates
    return isOut
  })
  if (isOut && limit === quick) tell({ ...cell, states })
  else {
    const taken = harm && new Play(lesson, type, kind).numbers(harm.way)
    const way = harm && taken && { words: harm.words, steps: harm.steps, taken }
    tell({ ...cell, states, result, bound, harm: way })
  }
  return !isOut
}
