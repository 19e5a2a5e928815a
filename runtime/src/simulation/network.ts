/**
 * The seeded network. It carries the frames of one turn from node to node, and can delay, lose, duplicate, reorder or
 * cut them.
 *
 * In fair weather, a link behaves like TCP: it loses nothing and keeps the order, with a small delay. Bad weather
 * acts on single messages, never on the bytes of a frame. So do the rules of the `FaultPlane`, which a running
 * cluster has, too.
 */
import { crc32 } from 'node:zlib'
import type { NodeId } from '../address.ts'
import { FaultPlane } from '../faults/plane.ts'
import { type Envelope, messageType } from '../kernel/ports.ts'
import type { Life, Testimony } from '../membership/witnesses.ts'
import { Transmitter } from './bandwidth.ts'
import { AddressHash, arriving, encodedMessages } from './wire.ts'
import type { World } from './world.ts'

/** Probabilities apply to each message. */
export interface Weather {
  readonly minDelayMs: number
  readonly maxDelayMs: number
  readonly loss: number
  readonly duplicate: number
  /** The chance that a message is held back, for up to 50 times the longest delay. */
  readonly reorder: number
  /** The bandwidth of each direction of each link: 2,000 is 16 Mbit/s. Default: unlimited. */
  readonly bytesPerMs?: number
}
export const fairWeather: Weather = { minDelayMs: 0.1, maxDelayMs: 1, loss: 0, duplicate: 0, reorder: 0 }

export type SimulatedFrame = TurnFrame | HelloFrame | SeenFrame
/** The messages of one turn to one peer. */
export interface TurnFrame {
  readonly kind: 'turn'
  /** The sender's life. When a later life says hello, the link of the earlier one is closed. */
  readonly boot: number
  readonly incarnation: string
  readonly turn: number
  readonly envelopes: readonly Envelope[]
}
/** Sent by a node that has started. The peer answers with its sightings of this node and of all others. */
export interface HelloFrame {
  readonly kind: 'hello'
  readonly boot: number
  readonly askedMs: number
}
/** `boot` and `askedMs` are those of the hello. */
export interface SeenFrame {
  readonly kind: 'seen'
  readonly boot: number
  readonly askedMs: number
  readonly life: Life
  readonly testimony: Testimony
}

export interface NetworkPorts
  extends Pick<World, 'nodes' | 'scheduler' | 'random' | 'trace' | 'happened' | 'recording'> {
  deliver(from: NodeId, to: NodeId, frame: SimulatedFrame): void
}

export class Network {
  /** Fault rules as in a running cluster. */
  readonly faults = new FaultPlane()
  /** Whether any message so far arrived, or will arrive, more than once. Sockets never do that. */
  doubled = false
  weather: Weather
  readonly #ports: NetworkPorts
  readonly #index: ReadonlyMap<NodeId, number>
  readonly #addresses = new AddressHash()
  readonly #cuts = new Set<number>()
  /** The deliveries that wait on clogged links, per direction. */
  readonly #clogs = new Map<number, (() => void)[]>()
  /** When the last frame in order arrives, per direction. */
  readonly #lastArrival: number[]
  readonly #transmitters: readonly Transmitter[]

  constructor(ports: NetworkPorts, weather: Weather) {
    this.#ports = ports
    this.weather = weather
    this.#index = new Map(ports.nodes.map((node, index) => [node, index]))
    this.#lastArrival = ports.nodes.flatMap(() => ports.nodes.map(() => 0))
    this.#transmitters = this.#lastArrival.map(() => new Transmitter(ports.scheduler))
  }

  /** Sets the bandwidth of one direction, for frames sent from now on. Undefined: that of the weather. */
  limit(from: NodeId, to: NodeId, bytesPerMs: number | undefined): void {
    this.#transmitter(from, to).bytesPerMs = bytesPerMs
  }

  /** The encoded size of the messages sent so far, by default between all nodes. */
  sentBytes({ from, to }: { readonly from?: NodeId; readonly to?: NodeId } = {}): number {
    const { nodes } = this.#ports
    let bytes = 0
    for (const sender of from === undefined ? nodes : [from])
      for (const receiver of to === undefined ? nodes : [to])
        bytes += this.#transmitter(sender, receiver).sentBytes
    return bytes
  }

  /** What the mesh would estimate (MS50). It is 0 without a bandwidth limit, so that delays still provoke retries. */
  timeoutMs(node: NodeId, peer: NodeId): number {
    if (node === peer || !this.#index.has(peer) || this.isSilent(node, peer) || this.isSilent(peer, node))
      return 0
    const isLimited = Number.isFinite(Math.min(this.#bytesPerMs(node, peer), this.#bytesPerMs(peer, node)))
    const queueingMs = this.#transmitter(node, peer).timeoutMs() + this.#transmitter(peer, node).timeoutMs()
    return queueingMs + (isLimited ? 4 * this.weather.minDelayMs : 0)
  }

  /** Loses the frames that wait for bandwidth on the links of a node. */
  disconnect(node: NodeId): void {
    for (const peer of this.#ports.nodes) {
      this.#transmitter(node, peer).reset()
      this.#transmitter(peer, node).reset()
    }
  }

  #transmitter(from: NodeId, to: NodeId): Transmitter {
    return this.#transmitters[this.#direction(from, to)] as Transmitter
  }

  #bytesPerMs(from: NodeId, to: NodeId): number {
    return this.#transmitter(from, to).bytesPerMs ?? this.weather.bytesPerMs ?? Number.POSITIVE_INFINITY
  }

  /** Loses everything that one node has not yet transmitted to the other. Messages in flight still arrive. */
  cut(from: NodeId, to: NodeId): void {
    this.#transmitter(from, to).reset()
    this.#cuts.add(this.#direction(from, to))
  }

  mend(from: NodeId, to: NodeId): void {
    this.#cuts.delete(this.#direction(from, to))
  }

  /** Holds back everything that would arrive in this direction, whenever it was sent. */
  clog(from: NodeId, to: NodeId): void {
    const direction = this.#direction(from, to)
    if (!this.#clogs.has(direction)) this.#clogs.set(direction, [])
  }

  /** All held deliveries arrive at once, in the order in which they would have. */
  unclog(from: NodeId, to: NodeId): void {
    const direction = this.#direction(from, to)
    const waiting = this.#clogs.get(direction) ?? []
    this.#clogs.delete(direction)
    if (waiting.length > 1) this.#ports.happened.add('burst')
    for (const deliver of waiting) this.#ports.scheduler.after(0, deliver)
  }

  mendAll(): void {
    this.#cuts.clear()
    for (const from of this.#ports.nodes) for (const to of this.#ports.nodes) this.unclog(from, to)
  }

  /** Whether nothing arrives in this direction, because it is lost or held back. */
  isSilent(from: NodeId, to: NodeId): boolean {
    const direction = this.#direction(from, to)
    return this.#cuts.has(direction) || this.#clogs.has(direction)
  }

  send(from: NodeId, to: NodeId, frame: SimulatedFrame): void {
    const direction = this.#direction(from, to)
    if (frame.kind === 'turn') this.#sendTurn(from, to, direction, frame)
    else this.#sendHello(from, to, direction, frame)
  }

  #sendHello(from: NodeId, to: NodeId, direction: number, frame: HelloFrame | SeenFrame): void {
    if (this.#cuts.has(direction) || this.#ports.random.chance(this.weather.loss)) return
    this.#arriveInOrder(from, to, direction, frame, this.#delay())
  }

  #sendTurn(from: NodeId, to: NodeId, direction: number, leaving: TurnFrame): void {
    const { trace, scheduler, recording } = this.#ports
    const envelopes = recording?.sent(from, to, leaving.envelopes) ?? leaving.envelopes
    const frame = recording === undefined ? leaving : { ...leaving, envelopes }
    const bytes = encodedMessages(envelopes)
    trace.event('send', scheduler.now, direction, crc32(bytes), this.#addresses.of(envelopes))
    if (this.#cuts.has(direction)) {
      recording?.lost(to, envelopes, 'cut')
      if (trace.written) this.#write('lose', from, to, envelopes, 'cut')
      return
    }
    let isQueued = true
    this.#transmitter(from, to).send(bytes.length, this.#bytesPerMs(from, to), isTransmitted => {
      isQueued = false
      if (isTransmitted) this.#propagate(from, to, direction, frame, bytes)
      else {
        recording?.lost(to, envelopes, 'unreachable')
        if (trace.written) this.#write('lose', from, to, envelopes, 'unreachable')
      }
    })
    if (isQueued && trace.written) this.#write('queue', from, to, envelopes)
  }

  #propagate(from: NodeId, to: NodeId, direction: number, frame: TurnFrame, bytes: Uint8Array): void {
    const { trace } = this.#ports
    const { envelopes } = frame
    const weather = this.weather
    if (weather.loss === 0 && weather.duplicate === 0 && weather.reorder === 0 && !this.faults.active) {
      if (trace.written) this.#write('send', from, to, envelopes)
      const arrives = { ...frame, envelopes: arriving(envelopes, bytes) }
      this.#arriveInOrder(from, to, direction, arrives, this.#delay())
    } else {
      this.#sendInBadWeather(from, to, direction, frame, bytes)
    }
  }

  /** Each message has a fate of its own. Messages that nothing befalls stay together and in order. */
  #sendInBadWeather(from: NodeId, to: NodeId, direction: number, frame: TurnFrame, bytes: Uint8Array): void {
    const undelayed: Envelope[] = []
    // Each copy is decoded separately, because two deliveries must not share an object.
    const copies: Envelope[][] = []
    for (const [index, envelope] of frame.envelopes.entries()) {
      const delays = this.#fate(from, to, envelope)
      if (this.#ports.trace.written) {
        this.#write(delays.length === 0 ? 'lose' : 'send', from, to, [envelope], delays)
      }
      for (const [copy, delay] of delays.entries()) {
        copies[copy] ??= arriving(frame.envelopes, bytes)
        const one = copies[copy]?.[index]
        if (one === undefined) throw new Error('a frame must arrive with all its messages')
        if (delay === 0) undelayed.push(one)
        else this.#arrive(from, to, direction, { ...frame, envelopes: [one] }, this.#delay() + delay)
      }
    }
    if (undelayed.length > 0) {
      this.#arriveInOrder(from, to, direction, { ...frame, envelopes: undelayed }, this.#delay())
    }
  }

  /** The delays beyond the usual one, one for each copy that arrives. */
  #fate(from: NodeId, to: NodeId, envelope: Envelope): readonly number[] {
    const { random } = this.#ports
    const weather = this.weather
    if (random.chance(weather.loss)) {
      this.#ports.happened.add('lost')
      this.#ports.recording?.lost(to, [envelope], 'weather')
      return []
    }
    const held = () => random.next() ** 2 * weather.maxDelayMs * 50
    const delays = [random.chance(weather.reorder) ? held() : 0]
    if (delays[0] !== 0) this.#ports.happened.add('overtaken')
    if (random.chance(weather.duplicate)) delays.push(held())
    const copies = this.faults.active ? this.#afterFaults(from, to, envelope, delays) : delays
    if (copies.length > 1) {
      this.doubled = true
      this.#ports.happened.add('doubled')
    }
    return copies
  }

  #afterFaults(from: NodeId, to: NodeId, envelope: Envelope, delays: readonly number[]): readonly number[] {
    const now = this.#ports.scheduler.now
    const verdict = this.faults.decide(from, to, messageType(envelope), now)
    if (verdict.drop) {
      this.#ports.recording?.lost(to, [envelope], 'fault')
      return []
    }
    return delays.flatMap(delay => verdict.delaysMs.map(more => delay + more))
  }

  #arriveInOrder(from: NodeId, to: NodeId, direction: number, frame: SimulatedFrame, delayMs: number): void {
    const arrival = Math.max(this.#ports.scheduler.now + delayMs, this.#lastArrival[direction] ?? 0)
    this.#lastArrival[direction] = arrival
    this.#arrive(from, to, direction, frame, arrival - this.#ports.scheduler.now)
  }

  #arrive(from: NodeId, to: NodeId, direction: number, frame: SimulatedFrame, delayMs: number): void {
    const deliver = () => this.#ports.deliver(from, to, frame)
    this.#ports.scheduler.after(delayMs, () => {
      const clogged = this.#clogs.get(direction)
      if (clogged === undefined) deliver()
      else clogged.push(deliver)
    })
  }

  #delay(): number {
    return this.#ports.random.between(this.weather.minDelayMs, this.weather.maxDelayMs)
  }

  #direction(from: NodeId, to: NodeId): number {
    return this.#indexOf(from) * this.#ports.nodes.length + this.#indexOf(to)
  }

  #indexOf(node: NodeId): number {
    const index = this.#index.get(node)
    if (index === undefined) throw new RangeError(`no node ${node} in this simulation`)
    return index
  }

  #write(
    kind: 'queue' | 'send' | 'lose',
    from: NodeId,
    to: NodeId,
    envelopes: readonly Envelope[],
    fate: unknown = '',
  ): void {
    const { trace, scheduler } = this.#ports
    for (const { from: sender, to: receiver, message } of envelopes) {
      trace.line({ at: scheduler.now, kind, node: from, peer: to, sender, receiver, message, fate })
    }
  }
}
