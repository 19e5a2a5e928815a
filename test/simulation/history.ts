/**
 * The history of a simulated run as lists of moments, from its trace (`--trace`) and from its recording (`--record`).
 * Both must tell the same.
 */
import { type RecordingEntry, readBlocks } from '@synod/runtime/host'
import type { TraceLine } from '@synod/runtime/simulation'

/** `at`: virtual milliseconds, where both tell the time. */
interface Moment {
  readonly at: number | undefined
  readonly text: string
  /** The node ended soon afterwards, so the other history may lack it. */
  isOptional?: boolean
}

/** What happened, in order, for each node or link. */
export type History = ReadonlyMap<string, readonly Moment[]>

/** Recordings count in microseconds, and in Unix milliseconds with fractions. */
const precisionMs = 0.004
/** Two commits on a slow disk. */
const maxHeldMs = 250

/** The first difference in each list, as text. */
export function differences(one: History, other: History): string[] {
  const lists = new Set([...one.keys(), ...other.keys()])
  return [...lists].flatMap(list => {
    const [left, right] = withoutOptional(one.get(list) ?? [], other.get(list) ?? [])
    const longer = left.length > right.length ? left : right
    const at = longer.findIndex((_, index) => !isSame(left[index], right[index]))
    return at < 0 ? [] : [`${list} ${at}: ${JSON.stringify([left[at], right[at]])}`]
  })
}

/** Removes the optional moments that only one list has. */
function withoutOptional(one: readonly Moment[], other: readonly Moment[]): [Moment[], Moment[]] {
  const [left, right] = [[...one], [...other]]
  for (let at = 0; at < Math.max(left.length, right.length); ) {
    if (isSame(left[at], right[at])) {
      at++
      continue
    }
    // An optional moment may have been matched in place of an equal one after it.
    const optionalIn = (list: readonly Moment[]): number =>
      list.findLastIndex(
        (moment, index) =>
          index <= at &&
          moment.isOptional &&
          list.slice(index, at + 1).every(({ text }) => text === list[at]?.text),
      )
    const longer = [left, right].find(list => optionalIn(list) >= 0)
    if (longer === undefined) break
    longer.splice(optionalIn(longer), 1)
  }
  return [left, right]
}

function isSame(one: Moment | undefined, other: Moment | undefined): boolean {
  if (one === undefined || other === undefined || one.text !== other.text) return false
  return one.at === undefined || other.at === undefined || Math.abs(one.at - other.at) < precisionMs
}

class Lists extends Map<string, Moment[]> {
  /** By link: the messages that are listed as sent, and wait for its bandwidth. */
  readonly queued = new Map<string, number>()

  add(list: string, at: number | undefined, ...text: readonly unknown[]): void {
    const moment = { at, text: text.join(' ') }
    const known = this.get(list)
    if (known === undefined) this.set(list, [moment])
    else known.push(moment)
  }
}

/** The fields of trace lines that count here. */
interface Line extends TraceLine {
  readonly actor?: string
  readonly event?: string
  readonly name?: string
  readonly from?: string
  readonly message?: unknown
  readonly peer?: string
  readonly sender?: string
  readonly receiver?: string
  readonly b?: number
  readonly fate?: unknown
  readonly turn?: number
  readonly writes?: readonly unknown[]
  readonly answer?: { readonly outcome: string; readonly reason?: string }
}

export function traced(lines: readonly TraceLine[]): History {
  const lists = new Lists()
  for (const line of lines) addLine(lists, line)
  return lists
}

function addLine(lists: Lists, line: Line): void {
  const { at, node, kind, message } = line
  switch (kind) {
    case 'event':
      if (line.event === 'start') return
      lists.add(`${node} handled`, at, line.actor, nameOf(line), line.from)
      return
    case 'queue':
    case 'lose':
    case 'send': {
      const link = `${node}>${line.peer}`
      const queued = lists.queued.get(link) ?? 0
      const wasQueued = kind !== 'queue' && queued > 0 && line.fate !== 'cut'
      lists.queued.set(link, queued + Number(kind === 'queue') - Number(wasQueued))
      if (!wasQueued) lists.add(`${link} sent`, at, line.sender, line.receiver, typeOf(message))
      if (kind === 'lose' && line.fate !== 'unreachable')
        lists.add(`${link} lost`, at, line.sender, line.receiver, typeOf(message))
      return
    }
    case 'deliver':
      for (let count = 0; count < (line.b ?? 0); count++) lists.add(`${node} received`, at)
      return
    case 'commit':
      lists.add(`${node} committed`, undefined, line.turn, line.writes?.length)
      return
    case 'note':
      lists.add(`${node} note ${line.actor}`, undefined, line.name)
      return
    case 'boot':
    case 'crash':
    case 'settled': {
      // The kernel may not have learned that its last commit has ended.
      const last = lists.get(`${node} committed`)?.at(-1)
      if (last !== undefined) last.isOptional = true
      if (kind !== 'settled') lists.add(`${node} lives`, at, kind)
      return
    }
    case 'fault':
    case 'heal':
      // These are about the life of a node, which has notes of its own.
      if (!('crash' in line || 'pauseMs' in line)) lists.add('faults', at)
      return
    case 'answer':
      // The process was not there to record it.
      if (line.answer?.reason === 'unreachable') return
      lists.add(`${node} answer`, at, typeOf(message), line.answer?.outcome.replace('answered', 'ok'))
  }
}

function nameOf({ event, name, message }: Line): string {
  if (event === 'peer') return 'peer'
  return event === 'timer' ? (name ?? '') : typeOf(message)
}

/** As recordings call it. */
function typeOf(message: unknown): string {
  if (typeof message !== 'object' || message === null) return ''
  if ('type' in message) return String(message.type)
  return 'outcome' in message ? 'reply' : ''
}

/** `startMs`: the wall time at which the simulation began. */
export function recorded(bytes: Uint8Array, startMs: number): History {
  const lists = new Lists()
  for (const block of readBlocks(bytes)) {
    for (const entry of block.entries()) addEntry(lists, entry, entry.atMs - startMs)
  }
  // The trace has a note once it has passed the gate, so it lacks those that were held at a crash or at the end.
  for (const [list, notes] of lists) {
    const [node, kind] = list.split(' ')
    if (kind !== 'note') continue
    const crashes = lists.get(`${node} lives`)?.filter(({ text }) => text === 'crash') ?? []
    // A paused node releases nothing, so its last event counts.
    const handled = lists.get(`${node} handled`) ?? []
    const ends = [...crashes.map(({ at = 0 }) => at), Number.POSITIVE_INFINITY].map(
      endMs => handled.findLast(({ at = 0 }) => at <= endMs + precisionMs)?.at ?? 0,
    )
    for (const note of notes) {
      const fromMs = (note.at ?? 0) - precisionMs
      note.isOptional = ends.some(at => at >= fromMs && at <= fromMs + maxHeldMs)
    }
  }
  return lists
}

function addEntry(lists: Lists, entry: RecordingEntry, at: number): void {
  const { node } = entry
  switch (entry.kind) {
    case 'handled':
      lists.add(`${node} handled`, at, entry.actor, entry.type, entry.from)
      return
    case 'sent':
      lists.add(`${node}>${nodeOf(entry.to)} sent`, at, entry.from, entry.to, entry.type)
      return
    case 'lost':
      // The trace is silent about messages that arrived and were ignored.
      if (entry.reason === 'an older life') lists.get(`${node} received`)?.pop()
      if (!onTheWay.has(entry.reason)) return
      lists.add(
        `${nodeOf(entry.from) || entry.subject.call?.asker}>${node} lost`,
        at,
        entry.from,
        entry.to,
        entry.type,
      )
      return
    case 'received':
      for (let index = 0; index < entry.count; index++) lists.add(`${node} received`, at)
      return
    case 'committed':
      lists.add(`${node} committed`, undefined, entry.turn, entry.rows)
      return
    case 'note':
      if (entry.actor === 'fault') lists.add('faults', at)
      else if (entry.name === 'starts') lists.add(`${entry.actor} lives`, at, 'boot')
      else if (entry.name === 'ended') lists.add(`${entry.actor} lives`, at, 'crash')
      else if (node !== '') lists.add(`${node} note ${entry.actor}`, at, entry.name)
      return
    case 'request':
      lists.add(`${node} answer`, at + entry.tookMs, entry.route.split(' ')[1], entry.outcome)
  }
}

const onTheWay: ReadonlySet<string> = new Set(['weather', 'cut', 'fault'])

function nodeOf(address: string): string {
  return address.slice(0, address.indexOf('/'))
}
