/** The spans of one request. Names are for people; services are chosen so that the graph of calls tells the truth. */

import type { Handled, Noted } from '@synod/runtime/host'
import { getOrCreate } from '@synod/runtime/lookup'
import { callKeyOf, type RecordedCall, refusals } from '../calls.ts'
import { describe, interruptionOf, spanEventOf } from '../causes.ts'
import type { Choice } from '../choices.ts'
import { roundingMs } from '../clock-alignment.ts'
import { idOf } from '../ids.ts'
import { groupOf, isRequester, nodeOf, replicaType, serviceOf } from '../names.ts'
import type { Recording } from '../recording.ts'
import { gatewayService, requestSpan, rpcAttributes } from '../request-span.ts'
import type { Attributes, Span, SpanEvent } from '../span.ts'
import type { CriticalPath, Segment } from './critical-path.ts'
import type { RequestRecords } from './request-records.ts'
import { unknownReason } from './waits.ts'

/** A trace has no more spans than this. */
const maxSpans = 2_000
/** This many consecutive waits of one kind share a span. */
const minFoldedWaits = 4

interface CallEnd {
  readonly endMs: number
  readonly isEndKnown: boolean
  readonly interruption: Noted | undefined
}

type Draft = Pick<Span, 'name' | 'service' | 'node' | 'startMs' | 'endMs' | 'isCritical'> &
  Partial<Pick<Span, 'kind' | 'parentId' | 'attributes' | 'events' | 'error'>>

/** For each message that calls a replica: the names of the client's span and the server's, and the server's role. */
const operations: Readonly<Record<string, readonly [client: string, server: string, role: string]>> = {
  readKeys: ['read', 'read', 'shard'],
  scanKeys: ['scan', 'scan', 'shard'],
  'replica.read': ['read locally', 'follower read', 'learner'],
  submit: ['submit to', 'coordinate', 'coordinator'],
  lookup: ['lookup', 'lookup', 'coordinator'],
  prepare: ['prepare', 'vote', 'shard'],
  readShare: ['read', 'read', 'shard'],
  finish: ['finish', 'finish', 'shard'],
  askCounter: ['read version', 'read version', 'quorum replica'],
  query: ['read', 'read', 'quorum replica'],
  queryRange: ['scan', 'scan', 'quorum replica'],
  store: ['write', 'write', 'quorum replica'],
}

export class SpanMaker {
  /** The spans that were left out. */
  left = 0
  readonly #recording: Recording
  readonly #story: RequestRecords
  readonly #path: CriticalPath
  readonly #traceId: string
  readonly #spans: Span[] = []
  /** The spans of groups at work, by the address of the group's replica. */
  readonly #working = new Map<string, Span[]>()
  #rootId = ''

  constructor(recording: Recording, story: RequestRecords, path: CriticalPath, traceId: string) {
    this.#recording = recording
    this.#story = story
    this.#path = path
    this.#traceId = traceId
  }

  spans(): readonly Span[] {
    const [root, ...others] = this.#spans
    if (root === undefined) return []
    return [root, ...others.sort((one, other) => one.startMs - other.startMs)]
  }

  root(events: readonly SpanEvent[]): Span {
    const { root, beganMs: startMs, endedMs: endMs, transactions } = this.#story
    const [transaction] = transactions
    const common = {
      service: gatewayService,
      node: root.node,
      kind: 'server' as const,
      startMs,
      endMs,
      events,
      isCritical: true,
    }
    const about: Attributes = transaction === undefined ? {} : { 'synod.transaction': transaction }
    if (root.kind === 'handled') return this.#begin({ ...common, name: nameOf(root), attributes: about })
    const span = requestSpan(root)
    const cause = span.error === undefined ? {} : { 'synod.cause': this.#cause() }
    return this.#begin({ ...span, ...common, attributes: { ...span.attributes, ...cause, ...about } })
  }

  /** The recorded reason for the request's last wait. */
  #cause(): string {
    return this.#path.segments.findLast(({ wait }) => wait !== undefined)?.wait?.because ?? 'unknown'
  }

  #begin(draft: Draft): Span {
    const { root } = this.#story
    const key = `root ${root.process} ${root.event}`
    const span = this.#add(key, draft, root.kind === 'request' ? root.spanId : undefined)
    this.#rootId = span.spanId
    return span
  }

  /** A call to a group, and the group's work on it. */
  call(call: RecordedCall): void {
    const { asked, answered, repeats, folded } = call
    const group = groupOf(asked.to)
    const { endMs, isEndKnown, interruption } = this.#endOf(call)
    const failure = failureOf(call, isEndKnown, interruption)
    const isCritical = [asked, answered].some(one => one?.handledBy && this.#path.events.has(one.handledBy))
    const [clientName, serverName, role] = operations[asked.type] ?? [asked.type, asked.type, 'shard']
    const attributes = {
      ...rpcAttributes(asked.type),
      'server.address': nodeOf(asked.to),
      'synod.group': group,
      ...(answered && { 'synod.answer': answered.type }),
    }
    const key = `${asked.type} ${asked.from} ${asked.to} ${callKeyOf(asked)} ${repeats}`
    const sentMs = folded?.fromMs ?? asked.sentMs
    const client = this.#add(`call ${key}`, {
      name: `${clientName} ${group}${repeats === 0 ? '' : ' again'}`,
      service: isRequester(asked.from) ? gatewayService : serviceOf(groupOf(asked.from)),
      node: nodeOf(asked.from),
      kind: 'client',
      ...this.#parentOf(asked.from, sentMs),
      startMs: sentMs,
      endMs: Math.max(asked.sentMs, endMs),
      isCritical,
      attributes: {
        ...attributes,
        ...(repeats > 0 && { 'synod.resend_count': repeats }),
        ...(folded && { 'synod.attempts': folded.count + 1 }),
        ...(failure && { 'error.type': failure.type }),
        ...unknownEnds(asked.process === undefined, !isEndKnown),
      },
      ...(failure && { error: failure.text }),
      ...(interruption && { events: [spanEventOf(this.#recording, interruption)] }),
    })
    const { handledBy } = asked
    if (handledBy === undefined || folded !== undefined) return
    const startMs = this.#recording.at(handledBy)
    const respondedMs = answered?.process === undefined ? undefined : answered.sentMs
    const server = this.#add(`serve ${key}`, {
      name: serverName,
      service: serviceOf(group),
      node: handledBy.node,
      kind: 'server',
      parentId: client.spanId,
      startMs,
      endMs: respondedMs === undefined ? this.#lastWorkMs(handledBy, endMs) : Math.max(startMs, respondedMs),
      isCritical,
      attributes: { ...attributes, 'synod.role': role, ...unknownEnds(false, respondedMs === undefined) },
    })
    getOrCreate(this.#working, asked.to, () => []).push(server)
  }

  /** When the caller stopped waiting or, if that is not recorded, the last record of the call. */
  #endOf({ asked, answered, overMs, error }: RecordedCall): CallEnd {
    const { endedMs, isAnswered } = this.#story
    const { process, from, lost } = asked
    const interruption =
      error !== undefined && lost === undefined
        ? interruptionOf(this.#recording, asked, overMs ?? endedMs)
        : undefined
    const gaveUpMs = isRequester(from) && isAnswered && answered === undefined ? endedMs : undefined
    const endMs = interruption
      ? this.#recording.at(interruption)
      : (answered?.arrivedMs ?? overMs ?? gaveUpMs)
    const lastMs = answered?.sentMs ?? asked.arrivedMs ?? asked.sentMs
    if (process === undefined) {
      return {
        endMs: answered?.arrivedMs ?? lastMs,
        isEndKnown: answered?.arrivedMs !== undefined,
        interruption,
      }
    }
    const aliveMs = this.#recording.lastSeenMs({ node: nodeOf(from), process })
    if (endMs !== undefined && endMs <= aliveMs + roundingMs) return { endMs, isEndKnown: true, interruption }
    return { endMs: Math.min(lastMs, aliveMs), isEndKnown: false, interruption }
  }

  /** The end of the last event in which the actor that handled a call worked on the request. */
  #lastWorkMs(handled: Handled, untilMs: number): number {
    const last =
      this.#story.events.findLast(event => {
        const isLater = event.process === handled.process && event.event > handled.event
        return isLater && event.actor === handled.actor && this.#recording.at(event) <= untilMs
      }) ?? handled
    return Math.min(this.#recording.at(last) + last.tookMs, this.#recording.lastSeenMs(last))
  }

  /** A slot, from the proposal to the majority, and the disks that wrote it. */
  slot(choice: Choice): void {
    const {
      group,
      slot,
      term,
      step,
      transaction,
      beganMs,
      node,
      disks,
      isCritical,
      recovery,
      isStartUnknown = false,
    } = choice
    const service = serviceOf(group)
    // A request that is asked again may join a slot that was proposed for the first one, and wait for its disks.
    const fromMs = this.#story.beganMs
    const doneMs = Math.max(choice.appliedMs, choice.chosenMs)
    if (doneMs < fromMs) return
    // A leader that was replaced did not see the end: its span stops at its own write.
    const ownDisk = disks.find(disk => disk.node === node && disk.toMs < (recovery?.fromMs ?? doneMs))
    const endMs = recovery === undefined ? doneMs : (ownDisk?.toMs ?? beganMs)
    const attributes = {
      'synod.group': group,
      'synod.slot': slot,
      'synod.step': step,
      'synod.transaction': transaction,
      ...(term !== undefined && { 'synod.term': term }),
    }
    const key = `slot ${group} ${slot} ${transaction}`
    const [leader, voter] = choice.isViewstamped ? ['primary', 'backup'] : ['proposer', 'acceptor']
    const proposal: Draft = {
      name: `${this.#decides(step, group) ? 'decide: ' : ''}replicate slot ${slot}`,
      service,
      node,
      ...this.#parentOf(`${node}/${replicaType}/${group}`, beganMs),
      startMs: Math.max(beganMs, fromMs),
      endMs,
      isCritical,
      attributes: {
        ...attributes,
        'synod.role': leader,
        ...unknownEnds(isStartUnknown, recovery !== undefined),
      },
    }
    const parentId = endMs < fromMs ? this.#rootId : this.#add(key, proposal).spanId
    if (recovery !== undefined) {
      this.#add(`recover ${key}`, {
        name: `recover slot ${slot}`,
        service,
        node: recovery.node,
        parentId: this.#rootId,
        startMs: Math.max(recovery.fromMs, fromMs),
        endMs: doneMs,
        isCritical,
        attributes: { ...attributes, 'synod.role': leader },
      })
    }
    for (const disk of disks) {
      if (disk.toMs < fromMs) continue
      this.#add(`fsync ${key} ${disk.node}`, {
        name: `fsync on ${disk.node}`,
        service,
        node: disk.node,
        parentId,
        startMs: Math.max(disk.fromMs, fromMs),
        endMs: disk.toMs,
        isCritical: disk.isCritical,
        attributes: {
          'synod.group': group,
          'synod.slot': slot,
          'synod.rows': disk.rows,
          'synod.role': choice.isViewstamped && disk.node === node ? leader : voter,
        },
      })
    }
    const { appliedMs, learner } = choice
    if (appliedMs < fromMs) return
    this.#add(`apply ${key}`, {
      name: `apply slot ${slot}`,
      service,
      node: learner.node,
      ...this.#parentOf(`${learner.node}/${replicaType}/${group}`, appliedMs),
      startMs: appliedMs,
      endMs: learner.doneMs,
      isCritical,
      attributes: { 'synod.group': group, 'synod.slot': slot, 'synod.step': step, 'synod.role': 'learner' },
    })
  }

  /** The coordinator's log decides about the shares of other groups. */
  #decides(step: string, group: string): boolean {
    const { slots } = this.#story
    const isShared = slots.some(slot => slot.group !== group)
    return (
      isShared &&
      step === 'committed' &&
      !slots.some(slot => slot.group === group && slot.step === 'prepared')
    )
  }

  waits(): void {
    const waiting = this.#path.segments.filter(({ wait }) => wait !== undefined)
    let run = 0
    const runs = Map.groupBy(waiting, ({ wait, node }, index) => {
      const before = waiting[index - 1]
      return before?.wait?.why === wait?.why && before?.node === node ? run : ++run
    })
    const folded = [...runs.values()].flatMap(all =>
      all.length < minFoldedWaits ? all.map(one => [one]) : [all],
    )
    for (const [index, segments] of folded.entries()) this.#wait(index + 1, segments)
  }

  #wait(number: number, segments: readonly Segment[]): void {
    const [first, last] = [segments[0], segments.at(-1)]
    if (first?.wait === undefined || last === undefined) return
    const { fromMs, node } = first
    const { actor, group, missing } = first.wait
    // A span name contains no node ID, so that a trace backend can aggregate by it.
    const { why, because } =
      missing === undefined
        ? first.wait
        : { why: unknownReason, because: `records of ${missing} are missing` }
    const isInferred = !this.#story.events.some(event => event.node === node)
    this.#add(`wait ${number}`, {
      name: `wait for ${why}`,
      service: isRequester(actor) ? gatewayService : serviceOf(groupOf(actor)),
      node,
      ...this.#parentOf(actor, fromMs),
      startMs: fromMs,
      endMs: last.toMs,
      isCritical: true,
      attributes: {
        'synod.wait_ms': segments.reduce((sum, one) => sum + one.toMs - one.fromMs, 0),
        ...(group !== undefined && { 'synod.group': group }),
        ...unknownEnds(isInferred, isInferred),
        ...(because !== undefined && { 'synod.reason': because }),
      },
    })
  }

  /** The work during which an actor did something: for groups, the first still in progress, or else the last one. */
  #parentOf(actor: string, atMs: number): { readonly parentId: string } {
    const begun = this.#working.get(actor)?.filter(span => span.startMs <= atMs)
    const parent = begun?.find(span => span.endMs > atMs) ?? begun?.at(-1)
    return { parentId: parent?.spanId ?? this.#rootId }
  }

  /** Keys are unique only within a request, and a trace can have several requests. */
  #add(key: string, draft: Draft, spanId = idOf(`${this.#traceId}${this.#rootId} ${key}`, 2)): Span {
    const span = {
      traceId: this.#traceId,
      spanId,
      kind: 'internal' as const,
      events: [],
      links: [],
      ...draft,
      attributes: { ...draft.attributes, 'synod.node': draft.node },
    }
    if (this.#spans.length < maxSpans) this.#spans.push(span)
    else this.left++
    return span
  }
}

/** Until requests at the edge are recorded, the service's message names them. */
function nameOf({ actor, type }: Handled): string {
  return `${type} ${actor.split('/')[1]}`
}

function unknownEnds(isStartUnknown: boolean, isEndUnknown: boolean): Attributes {
  const ends = [...(isStartUnknown ? ['start'] : []), ...(isEndUnknown ? ['end'] : [])]
  return ends.length === 0 ? {} : { 'synod.unknown': ends.join() }
}

/** A single redirect is not a failure, nor is a response that may be missing only from the recording. */
function failureOf(
  { asked, answered, error, folded }: RecordedCall,
  isEndKnown: boolean,
  interruption: Noted | undefined,
): { readonly type: string; readonly text: string } | undefined {
  if (answered && folded)
    return { type: 'rejected', text: `${nodeOf(answered.from)} ${refusals.get(answered.type)}` }
  if (error === undefined) return undefined
  if (asked.lost !== undefined) return { type: 'message-lost', text: error }
  if (interruption === undefined) return isEndKnown ? { type: 'timeout', text: error } : undefined
  return {
    type: interruption.name === 'ended' ? 'node-exited' : 'connection-closed',
    text: describe(interruption),
  }
}
