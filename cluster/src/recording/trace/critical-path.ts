/**
 * The path that the caller waited for. It is found backwards: from the answer to its cause, to the message that was
 * awaited last, and so on to the arrival of the request. Its parts follow each other without a gap, so that their sum
 * is the duration of the request.
 */
import type { Committed, Handled } from '@synod/runtime/host'
import { roundingMs } from '../clock-alignment.ts'
import { withDisk } from '../disk-time.ts'
import { type Message, messagesOf } from '../messages.ts'
import { groupOf, isAccept, isAccepted, isRequester, nodeOf } from '../names.ts'
import { push, type Recording } from '../recording.ts'
import { isCall, isReported, type RequestRecords, type Slot } from './request-records.ts'
import { Retries } from './retries.ts'
import { isHeld, unknownReason, type Wait, waitForResponse, waitOf, withCause } from './waits.ts'

/** `code` is the work of a node. `unattributed` is time that no record explains, such as that in an application. */
export type Spent = 'network' | 'disk' | 'code' | 'waiting' | 'unattributed'

/** Part of the critical path. */
export interface Segment {
  readonly fromMs: number
  readonly toMs: number
  readonly node: string
  readonly spent: Spent
  /** With `waiting`. */
  readonly wait?: Wait
}

export interface CriticalPath {
  /** In the order of time. */
  readonly segments: readonly Segment[]
  /** The events on the path. */
  readonly events: ReadonlySet<Handled>
  /** The commits on the path, also those of other requests. */
  readonly commits: ReadonlySet<Committed>
}

/** An event on the path comes from a message or from an earlier event. A path never has more steps than this. */
const maxSteps = 10_000
/** A log needs a few events from the command to the proposal. */
const maxHops = 20
/** Shorter waits are part of a node's work: it handles other events first. */
const minWaitMs = 1
/** The same from a proposal to its slot: the node goes on with its turn first. */
const minTurnMs = 5
/** A longer time between two recorded events is more than the node's own work between them. */
const maxCodeGapMs = 5
const everywhere = ''

export function criticalPathOf(
  recording: Recording,
  story: RequestRecords,
  messages: readonly Message[] = messagesOf(recording, story),
): CriticalPath {
  return new Walk(recording, story, messages).run()
}

class Walk {
  readonly #recording: Recording
  readonly #story: RequestRecords
  readonly #own: ReadonlySet<Handled>
  readonly #slots: ReadonlyMap<Handled, Slot>
  readonly #messages: readonly Message[]
  readonly #repeats: Retries
  readonly #segments: Segment[] = []
  /** The events with which segments begin. */
  readonly #starts = new Map<Segment, Handled>()
  /** The events that responded to the request's calls, in the order of time. */
  readonly #responses: Handled[]
  /** How the time before, between and after those calls counts. */
  readonly #outside: Spent
  readonly #events = new Set<Handled>()
  readonly #onPath = new Set<Committed>()
  /** The request's events by actor and by node, in the order of time. */
  readonly #earlier = new Map<string, Handled[]>()
  /** The path is known from here to the end. */
  #knownMs: number

  constructor(recording: Recording, story: RequestRecords, messages: readonly Message[]) {
    const repeats = new Retries(recording, story, messages)
    this.#messages = messages
    this.#repeats = repeats
    this.#recording = recording
    this.#story = story
    this.#own = new Set(story.events)
    this.#slots = new Map(story.slots.map(slot => [slot.applied, slot]))
    this.#knownMs = story.endedMs
    this.#outside = isCall(story.root) || story.events.length === 0 ? 'unattributed' : 'code'
    this.#responses = story.entries
      .flatMap(entry => (entry.kind === 'replied' && recording.life(entry).events.get(entry.event)) || [])
      .sort((one, other) => recording.at(one) - recording.at(other))
    for (const event of story.events) {
      if (repeats.isJoined(event)) continue
      for (const place of [event.actor, event.node, everywhere]) push(this.#earlier, place, event)
    }
  }

  run(): CriticalPath {
    const { beganMs, root } = this.#story
    let event = this.#last()
    for (let step = 0; event !== undefined && step < maxSteps; step++) {
      if (this.#events.has(event)) break
      this.#events.add(event)
      this.#backTo(event)
      if (event === root || this.#knownMs <= beganMs) break
      event = this.#before(event)
    }
    this.#back(beganMs, root.node, this.#outside)
    const segments = this.#segments
      .reverse()
      .flatMap(segment => withCause(this.#recording, this.#story, this.#messages, segment))
      .flatMap(segment => {
        // The commits of a member block its own application, but not a client.
        if (segment.spent === 'unattributed' && isReported(root)) return [segment]
        const event = this.#starts.get(segment)
        const handledMs = event === undefined ? 0 : this.#recording.at(event) + event.tookMs
        const parts = withDisk(this.#recording, segment, event?.actor, commit => this.#onPath.add(commit))
        return parts.flatMap(part => withoutGap(part, handledMs))
      })
    return { segments, events: this.#events, commits: this.#onPath }
  }

  /** The last response before the known path. A request can make several calls, such as a read and then a commit. */
  #lastResponse(): Handled | undefined {
    const event = this.#responses.findLast(
      one => !this.#events.has(one) && this.#recording.at(one) <= this.#knownMs + roundingMs,
    )
    if (event !== undefined && this.#outside !== 'code')
      this.#back(this.#recording.at(event) + event.tookMs, event.node, this.#outside)
    return event
  }

  /** The event that answered the request. */
  #last(): Handled | undefined {
    const { events, endedMs, root } = this.#story
    const response = this.#responses.findLast(one => this.#recording.at(one) <= endedMs + roundingMs)
    const isLast = response && !events.slice(events.indexOf(response) + 1).some(isAsked)
    if (isLast) return this.#lastResponse()
    // The client disconnected, or the timer that ended the request was not retained.
    const last = events.findLast(event => {
      const isAtGateway = event.node === root.node || isReported(root)
      return isRequester(event.actor) && isAtGateway && this.#recording.at(event) <= endedMs
    })
    if (last === undefined) return undefined
    const fromMs = this.#recording.at(last) + last.tookMs
    if (endedMs - fromMs >= minWaitMs)
      this.#back(fromMs, last.node, 'waiting', this.#waitForLastCall(last.actor))
    return last
  }

  /** The gateway waits for the group that it called last. */
  #waitForLastCall(actor: string): Wait {
    const call = this.#messages.findLast(({ from, to, sentMs }) => {
      return isRequester(from) && !isRequester(to) && sentMs < this.#knownMs
    })
    return call === undefined ? { actor, why: unknownReason } : waitForResponse(call.from, groupOf(call.to))
  }

  /** Extends the path back to an earlier moment. */
  #back(toMs: number, node: string, spent: Spent, wait?: Wait): void {
    const fromMs = Math.max(toMs, this.#story.beganMs)
    if (fromMs >= this.#knownMs) return
    this.#segments.push({ fromMs, toMs: this.#knownMs, node, spent, ...(wait && { wait }) })
    this.#knownMs = fromMs
  }

  #backTo(event: Handled): void {
    const { length } = this.#segments
    this.#back(this.#recording.at(event), event.node, 'code')
    const added = this.#segments[length]
    if (added !== undefined) this.#starts.set(added, event)
  }

  #before(event: Handled): Handled | undefined {
    const slot = this.#slots.get(event)
    if (slot !== undefined) return this.#beforeSlot(slot)
    if (isAsked(event)) return this.#lastResponse()
    const sender = this.#sender(event)
    if (sender !== undefined && this.#own.has(sender)) return sender
    const first = this.#repeats.firstOf(event)
    if (first === undefined) return this.#lastOwn(event.from || event.actor, event, sender)
    const { from, sentBy, sentMs } = first
    this.#back(sentMs, nodeOf(from), 'waiting', waitForResponse(from, groupOf(event.actor)))
    if (sentBy !== undefined && this.#own.has(sentBy)) return sentBy
    return this.#lastOwn(from, event, sentBy)
  }

  /** The event that sent the message that this one handled. Adds the way of the message to the path. */
  #sender(event: Handled): Handled | undefined {
    const recording = this.#recording
    const life = recording.life(event)
    if (event.cause >= 0) return life.events.get(event.cause)
    const sent = recording.sentFor(event)
    if (sent === undefined) return undefined
    const arrivedMs = recording.arrivalOf(event.cause, event.node)
    if (arrivedMs !== undefined) this.#arrived(event, arrivedMs)
    this.#back(recording.at(sent), event.node, 'network')
    return recording.life(sent).events.get(sent.event)
  }

  #arrived(event: Handled, arrivedMs: number): void {
    const { node, actor } = event
    if (!isHeld(this.#recording, event, arrivedMs)) this.#back(arrivedMs, node, 'code')
    else this.#back(arrivedMs, node, 'waiting', { why: 'a delayed message', actor })
  }

  /** A slot was applied as soon as a majority had accepted it: from there to the leader's proposal. */
  #beforeSlot({ applied, steps }: Slot): Handled | undefined {
    const accepted = acceptedLast(applied, steps)
    if (accepted === undefined) return this.#lastOwn(applied.actor, applied)
    this.#events.add(accepted)
    this.#back(this.#recording.at(accepted), accepted.node, 'code')
    const accept = this.#sender(accepted)
    if (accept === undefined) return this.#lastOwn(applied.actor, accepted)
    this.#events.add(accept)
    this.#backTo(accept)
    const flushed = this.#sender(accept)
    const begun = steps.find(({ type, process }) => isAccept(type) && process === applied.process)
    if (begun !== undefined) {
      const wasResent = (this.#recording.sentFor(accept)?.event ?? begun.cause) !== begun.cause
      const wait = wasResent ? { why: 'replication', actor: applied.actor } : undefined
      this.#back(this.#recording.at(begun), begun.node, wasResent ? 'waiting' : 'code', wait)
    }
    const proposer = this.#proposer(applied.actor)
    return proposer ?? this.#lastOwn(applied.actor, accept, this.#trigger(flushed, applied))
  }

  /** The event of the request that proposed the next slot, if it is not another request that let it go on. */
  #proposer(replica: string): Handled | undefined {
    this.#latest(replica)
    const events = this.#earlier.get(replica) ?? []
    for (let at = events.length - 1; at >= 0; at--) {
      const event = events[at]
      if (event === undefined) continue
      const proposal = this.#recording.life(event).proposed.get(event.event)
      if (proposal !== undefined) {
        const { node, actor } = event
        const fromMs = this.#recording.at(proposal)
        const isLong = this.#knownMs - fromMs > minTurnMs
        if (isLong) this.#back(fromMs, node, 'waiting', { why: 'a log slot', actor })
        return event
      }
      // Earlier proposals belong to this earlier slot.
      if (this.#slots.has(event)) return undefined
    }
    return undefined
  }

  /** The event of the replica that led to a proposal. */
  #trigger(flushed: Handled | undefined, { actor }: Handled): Handled | undefined {
    let event = flushed
    for (let hop = 0; hop < maxHops && event !== undefined; hop++) {
      if (event.actor === actor) return event
      event = event.cause > 0 ? this.#recording.life(event).events.get(event.cause) : undefined
    }
    return undefined
  }

  /** The path leaves the request: what it waited for happened elsewhere. Goes on at its last event before that. */
  #lastOwn(actor: string, now: Handled, trigger?: Handled): Handled | undefined {
    const own = this.#latest(actor) ?? this.#latest(nodeOf(actor)) ?? this.#latest(everywhere)
    if (own === undefined) return undefined
    const fromMs = this.#recording.at(own) + own.tookMs
    if (this.#knownMs - fromMs < minWaitMs) this.#back(fromMs, own.node, 'code')
    else {
      const wait = this.#waitAfter(own, now, trigger)
      this.#back(fromMs, nodeOf(wait.actor), 'waiting', wait)
    }
    return own
  }

  #waitAfter(own: Handled, now: Handled, trigger: Handled | undefined): Wait {
    const wait = waitOf(this.#recording, own, now, trigger)
    // A process that has exited waits for nothing, but the gateway still does.
    const isGone = this.#recording.lastSeenMs(own) < this.#knownMs - roundingMs
    if (wait.missing !== undefined)
      return isGone ? { ...wait, actor: this.#waitForLastCall(own.actor).actor } : wait
    const isAtGateway = isRequester(own.actor) && isRequester(now.actor)
    return isGone || isAtGateway ? this.#waitForLastCall(own.actor) : wait
  }

  /** The last event of an actor or node that is not later than the path. */
  #latest(place: string): Handled | undefined {
    const events = this.#earlier.get(place)
    // The path only goes back, so later events are never needed again.
    for (let last = events?.at(-1); last !== undefined; last = events?.at(-1)) {
      if (!this.#events.has(last) && this.#recording.at(last) <= this.#knownMs) return last
      events?.pop()
    }
    return undefined
  }
}

/** Whether the event begins one of the request's calls. */
const isAsked = ({ from, subject }: Handled): boolean => from === '' && subject.call !== undefined

/** Code lasts until `handledMs`, the end of its event, and at most a short gap beyond it. */
function withoutGap(segment: Segment, handledMs: number): readonly Segment[] {
  const fromMs = Math.max(segment.fromMs, handledMs)
  if (segment.spent !== 'code' || segment.toMs - fromMs <= maxCodeGapMs) return [segment]
  const gap = { ...segment, fromMs, spent: 'unattributed' } as const
  return fromMs > segment.fromMs ? [{ ...segment, toMs: fromMs }, gap] : [gap]
}

/** The acceptance that completed the majority: the cause of the leader's choice, or else the last one before it. */
export function acceptedLast(applied: Handled, steps: readonly Handled[]): Handled | undefined {
  const accepted = steps.filter(step => isAccepted(step.type) && step.process === applied.process)
  const chosen = steps.find(step => step.type === 'chosen' && step.process === applied.process)
  return (
    accepted.find(step => step.event === chosen?.cause) ??
    accepted.findLast(step => step.event < applied.event && step.cause < 0) ??
    accepted.findLast(step => step.event < applied.event)
  )
}
