/** What would have saved it: messages that were on their way to a machine when it did something else. */
import { nodeOf } from '@synod/runtime/protocol'
import type { Choice, Play } from './play.ts'

export interface Rescue {
  /** The step at which it should have arrived, from 1. */
  readonly step: number
  readonly choice: Choice
  /** Leads to the position after it has arrived. */
  readonly taken: readonly number[]
}

/** Each was tried: it arrives first, and then everything happens as before. Of the last step where that helps. */
export function rescues(play: Play, taken: readonly number[]): readonly Rescue[] {
  for (let at = taken.length - 1; at >= 0; at--) {
    const before = taken.slice(0, at)
    const { choices = [], world } = play.at(before) ?? {}
    const machines = world?.nodes.map(({ id }) => id) ?? []
    const chosen = choices[taken[at] ?? -1]
    if (chosen === undefined || chosen.kind === 'dies') continue
    const found = choices.flatMap((choice, number) => {
      if (choice.kind !== 'arrives' || choice.machine !== chosen.machine) return []
      // Customers come when they like.
      if (!machines.includes(nodeOf(choice.flight.from))) return []
      const saved = [...before, number]
      return endsWell(play, saved, choicesAlong(play, taken).slice(at))
        ? [{ step: at + 1, choice, taken: saved }]
        : []
    })
    if (found.length > 0) return found
  }
  return []
}

function choicesAlong(play: Play, taken: readonly number[]): readonly Choice[] {
  return taken.flatMap((number, at) => play.at(taken.slice(0, at))?.choices[number] ?? [])
}

/** What can no longer happen is left out. */
function endsWell(play: Play, saved: readonly number[], rest: readonly Choice[]): boolean {
  let taken = saved
  for (const wanted of rest) {
    const number = play.at(taken)?.choices.findIndex(choice => isSame(choice, wanted)) ?? -1
    if (number !== -1) taken = [...taken, number]
  }
  return play.at(taken)?.harm === undefined
}

function isSame(one: Choice, other: Choice): boolean {
  if (one.machine !== other.machine) return false
  if (one.kind === 'arrives') return other.kind === 'arrives' && one.flight.hash === other.flight.hash
  if (one.kind === 'waits no longer') return other.kind === one.kind && one.timer.name === other.timer.name
  return other.kind === 'dies'
}
