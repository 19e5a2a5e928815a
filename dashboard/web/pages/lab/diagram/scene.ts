/** A run as a score: one column for each step, a lane for each machine, and a row for each message on its way. */
import {
  type Flight,
  type Lesson,
  type Move,
  nameOf,
  type Phase,
  type Protocol,
  stepOn,
  type World,
} from '@synod/cli/lab'

/** Where lanes begin. */
const firstColumn = 0

export interface Bar {
  readonly from: number
  /** Undefined: up to now. */
  to: number | undefined
  readonly step: string
  readonly phase: Phase
  /** It began with a write to the disk. */
  readonly isSaved: boolean
}

export interface Lane {
  /** Somebody outside asks this machine. */
  readonly isAsked: boolean
  readonly machine: string
  readonly bars: Bar[]
  /** Columns in which it waited no longer. */
  readonly silences: number[]
  death: number | undefined
  /** What it said to people outside. */
  readonly answers: { readonly column: number; readonly name: string }[]
}

export interface Message {
  readonly name: string
  readonly flight: Flight
  /** Places of lanes; −1 for people outside. */
  readonly from: number
  readonly to: number
  readonly sent: number
  /** Its row beside the lane of its receiver, on the side of its sender. It keeps it until it arrives. */
  readonly row: number
  arrived: number | undefined
  /** The receiver or the sender died. */
  lost: number | undefined
}

export interface Scene {
  readonly columns: number
  readonly lanes: readonly Lane[]
  readonly messages: readonly Message[]
  /** The step that could have gone wrong, and did not. */
  readonly held: { readonly column: number; readonly words: string } | undefined
}

export function sceneOf(
  lesson: Lesson,
  type: Protocol['type'],
  way: readonly Move<unknown>[],
  /** Before the first step. */
  begin: World | undefined = way[0]?.before,
): Scene {
  const names = lesson.machinesOf(type)
  const placeOf = (address: string) => names.findIndex(name => address.startsWith(`${name}/`))
  const lanes = names.map<Lane>(machine => ({
    machine,
    bars: [],
    silences: [],
    death: undefined,
    answers: [],
    isAsked:
      begin?.flights.some(({ from, to }) => placeOf(from) === -1 && to.startsWith(`${machine}/`)) === true,
  }))
  const messages: Message[] = []
  let held: Scene['held']

  const send = (flight: Flight, column: number) => {
    const [from, to] = [placeOf(flight.from), placeOf(flight.to)]
    const isBeside = (one: Message) => isOpen(one) && one.to === to && one.from < to === from < to
    const row = freeRow(messages.filter(isBeside))
    const name = nameOf(flight)
    messages.push({ name, flight, from, to, sent: column, row, arrived: undefined, lost: undefined })
  }

  // What a machine has, and has sent, before anything happens.
  if (begin !== undefined) {
    for (const one of lanes) follow(lesson, one, stepOn(lesson, begin, type, one.machine), firstColumn, false)
    for (const flight of begin.flights) if (placeOf(flight.from) !== -1) send(flight, firstColumn)
  }
  for (const [at, { step, outcome, after }] of way.entries()) {
    const column = at + 1
    const lane = lanes.find(({ machine }) => 'node' in step && machine === step.node)
    if (step.kind === 'deliver') arrive(messages, step.flight, column, placeOf)
    if (step.kind === 'timer') lane?.silences.push(column)
    if (step.kind === 'leave') {
      for (const one of messages)
        if (isOpen(one) && [one.from, one.to].includes(names.indexOf(step.node))) one.lost = column
      if (lane !== undefined) lane.death = column
    }
    for (const flight of outcome?.sent ?? []) {
      const to = placeOf(flight.to)
      if (to === -1) lanes[placeOf(flight.from)]?.answers.push({ column, name: nameOf(flight) })
      else if (lanes[to]?.death === undefined) send(flight, column)
    }
    const words = outcome?.notes
      .map(({ attributes }) => attributes.held)
      .find(found => typeof found === 'string')
    if (typeof words === 'string') held = { column, words }
    for (const one of lanes) {
      const isSaved = one === lane && outcome?.wrote === true
      follow(lesson, one, stepOn(lesson, after, type, one.machine), column, isSaved)
    }
  }
  return { columns: way.length, lanes, messages, held }
}

export function isOpen({ arrived, lost }: Message): boolean {
  return arrived === undefined && lost === undefined
}

function freeRow(others: readonly Message[]): number {
  const taken = new Set(others.map(({ row }) => row))
  let row = 0
  while (taken.has(row)) row += 1
  return row
}

/** Of equal messages, the oldest arrives. What nobody of the machines sent comes from outside. */
function arrive(
  messages: Message[],
  flight: Flight,
  column: number,
  placeOf: (address: string) => number,
): void {
  const sent = messages.find(one => isOpen(one) && one.flight.hash === flight.hash)
  if (sent !== undefined) sent.arrived = column
  else
    messages.push({
      name: nameOf(flight),
      flight,
      from: -1,
      to: placeOf(flight.to),
      sent: column,
      row: 0,
      arrived: column,
      lost: undefined,
    })
}

function follow(
  lesson: Lesson,
  { bars, death }: Lane,
  step: unknown,
  column: number,
  isSaved: boolean,
): void {
  const last = bars.at(-1)
  if (death === undefined && last?.to === undefined && String(step) === last?.step) return
  if (last !== undefined) last.to ??= death ?? column
  const phase = lesson.phaseOf(step)
  if (death === undefined && phase !== undefined)
    bars.push({ from: column, to: undefined, step: String(step), phase, isSaved })
}

/** Rows that the messages of a scene need beside each lane. */
export function rowsOf({
  lanes,
  messages,
}: Scene): readonly { readonly above: number; readonly below: number }[] {
  return lanes.map((_lane, place) => {
    const rows = (isAbove: boolean) =>
      Math.max(
        0,
        ...messages
          .filter(({ from, to }) => to === place && from >= 0 && from < to === isAbove)
          .map(({ row }) => row + 1),
      )
    return { above: rows(true), below: rows(false) }
  })
}
