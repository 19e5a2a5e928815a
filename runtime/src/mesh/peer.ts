/**
 * Everything that a node keeps about one peer: the link, the dialling if this node is the one that dials, heartbeats,
 * suspicion and counts (SPEC.md, MS1, MS2, MS11–MS15).
 */

import type { WebSocket } from 'ws'
import type { NodeId } from '../address.ts'
import type { Envelope } from '../kernel/ports.ts'
import { FailureDetector } from '../membership/failure-detector.ts'
import { type CloseCause, closeCodes, closeName, isRoutine, Refusal } from './close-codes.ts'
import { Dialling } from './dialling.ts'
import type { MeshFrame } from './frame.ts'
import { Handshake, type Met, type Party } from './handshake.ts'
import { Link, maxSkippedBeats, type Traffic } from './link.ts'
import type { LinkStatus, MeshLimits, MeshPorts, PeerAddress } from './options.ts'

export const meshPath = '/mesh'
/** Dials without a link, each up to a second after the one before. Nobody needs the peer any more. */
const maxTries = 60
/**
 * WebSocket's code for a connection that broke, or never opened, so that the other end sent no code (RFC 6455
 * §7.1.5).
 */
const noClosing = 1006

export function urlOf({ host, port, path = '', isSecure = false }: PeerAddress): string {
  return `${isSecure ? 'wss' : 'ws'}://${host.includes(':') ? `[${host}]` : host}:${port}${path}${meshPath}`
}

export class Peer {
  readonly id: NodeId
  /** The latest one, and the one before: nobody knows which of them the peer has heard of. Dials take them in turn. */
  #addresses: readonly PeerAddress[]
  #hasLeft: boolean
  /** Dials since the last link. */
  #tries = 0
  readonly dials: boolean
  readonly #party: Party
  readonly #ports: MeshPorts
  readonly #limits: MeshLimits
  readonly #dialling: Dialling
  readonly #traffic: Traffic = { sent: 0, received: 0, dropped: 0, sentBytes: 0, receivedBytes: 0 }
  #link: Link | undefined
  /** The process at the other end of the link. */
  #process: string | undefined
  #links = 0
  #phi: FailureDetector
  #reachable = false
  #lastClose: string | undefined
  #lastCloseCause: CloseCause | undefined
  #stopped = false
  #knockedAt = Number.NEGATIVE_INFINITY
  /** Heartbeat intervals without a link, since the last link or reverse dial. */
  #unlinkedBeats = 0

  constructor(address: PeerAddress, party: Party, ports: MeshPorts, limits: MeshLimits) {
    this.id = address.id
    this.#addresses = [address]
    this.#hasLeft = address.hasLeft === true
    this.dials = ports.node < address.id
    this.#party = party
    this.#ports = ports
    this.#limits = limits
    this.#dialling = this.#makeDialling()
    this.#phi = this.#freshPhi()
  }

  send(envelopes: readonly Envelope[]): void {
    if (this.#link !== undefined) {
      this.#link.send(envelopes)
      return
    }
    this.#traffic.dropped += envelopes.length
    this.#ports.lost(envelopes, 'unreachable')
  }

  ping(): void {
    this.#link?.ping()
  }

  /** [MS50] The retransmission timeout, derived from the round trip and the recent queueing delay. */
  timeoutMs(): number {
    const link = this.#link
    if (link === undefined || !this.#reachable) return 0
    const nowMs = this.#ports.monotonicMs()
    return this.isCut(nowMs) ? 0 : link.delay.timeoutMs(link.lastHeardAt, nowMs)
  }

  /** [MS24] A peer that has left is no longer listed once its dial attempts are used up. */
  get isMissed(): boolean {
    return !this.#hasLeft || (this.dials && this.#tries < maxTries)
  }

  get connected(): boolean {
    return this.#link !== undefined && this.#link.closedFor === undefined
  }

  /** [MS31] A second process under the same name would take a new incarnation and fence the running node. */
  isDuplicate(process: string | undefined): boolean {
    return this.connected && process !== this.#process
  }

  /** Takes over a link that has passed the handshake. The previous link ends. */
  adopt(socket: WebSocket, met: Met): void {
    this.#dialling.cancel()
    this.#unlinkedBeats = 0
    const isSameProcess = met.process !== undefined && met.process === this.#process
    const cause = isSameProcess
      ? 'the same process reconnected'
      : `is a second process running as ${met.peer}?`
    this.#link?.close('replaced', `a newer link took over: ${cause}`)
    const link = new Link(
      met.peer,
      socket,
      this.#ports,
      this.#limits,
      this.#traffic,
      frame => this.#receive(link, frame),
      met.first,
    )
    this.#link = link
    this.#process = met.process
    this.#tries = 0
    this.#links++
    this.#phi = this.#freshPhi()
    socket.on('close', (code, reason) => this.#closed(link, code, reason.toString('utf8')))
    // The claim in the hello is not recorded. Otherwise a peer whose own answer is still in flight would be told of
    // this life.
    this.#ports.witnessed(met)
    this.#ports.log('info', 'link up', { peer: met.peer, ...met.claim })
    this.#ports.note?.('link up', { peer: met.peer, link: link.number })
    link.ping()
    this.#judge()
  }

  /** The first step at a start: dial the peer, or knock to tell it that it may dial (MS17). */
  begin(): void {
    if (this.dials) this.#dialling.dial()
    else this.#dialling.knock()
  }

  meet(address: PeerAddress): void {
    const isBack = this.#hasLeft && address.hasLeft !== true
    this.#hasLeft = address.hasLeft === true
    const isKnown = this.#addresses.some(known => urlOf(known) === urlOf(address))
    if (isKnown && !isBack) return
    if (!isKnown) this.#addresses = [address, ...this.#addresses.slice(0, 1)]
    this.#tries = 0
    if (this.dials && !this.connected) this.#dialling.dialAnew()
  }

  /**
   * The peer starts, and this node is the one that dials, so it dials now. It does so even if the old link is open
   * but silent: the new link replaces it once the peer has proved itself. Strangers can knock, too, so the rate is
   * limited. Throws the `Refusal` that ends the knocking connection.
   */
  knocked(): void {
    if (!this.dials) return
    const nowMs = this.#ports.monotonicMs()
    const silentMs = nowMs - (this.#link?.lastHeardAt ?? Number.NEGATIVE_INFINITY)
    const { heartbeatMs } = this.#limits
    if (!this.#stopped && nowMs - this.#knockedAt >= heartbeatMs && silentMs > 3 * heartbeatMs) {
      this.#knockedAt = nowMs
      this.#tries = 0
      this.#dialling.dialAnew()
    }
    throw new Refusal('dialsBack', 'this node initiates the connection')
  }

  /**
   * The peer dialled, proved its identity, and has different terms. Recorded at this end, too, because either end may
   * be the one to correct.
   */
  disagrees(reason: string): void {
    this.#recordClose(closeText(closeCodes.disagree, reason), 'disagree')
  }

  /** No connection can be made if either direction is cut. */
  isCut(nowMs: number): boolean {
    const { faults, node } = this.#ports
    if (faults?.active !== true) return false
    return faults.cuts(node, this.id, nowMs) || faults.cuts(this.id, node, nowMs)
  }

  /**
   * Called at every heartbeat interval. `stalled`: this node itself slept, so a peer's silence proves nothing yet.
   */
  beat(stalled: boolean): void {
    if (this.#link === undefined) {
      this.#reverseDialWhenDue()
      return
    }
    const nowMs = this.#ports.monotonicMs()
    if (stalled || !this.#reachable) this.#link.delay.onStall(nowMs)
    this.#link.beat(this.#reachable)
    if (stalled) return
    const { faults, node } = this.#ports
    if (faults?.cuts(this.id, node, nowMs) !== true) this.#phi.signOfLife(this.#link.lastHeardAt)
    const silentMs = nowMs - this.#link.lastHeardAt
    if (silentMs > this.#limits.silenceMs) {
      this.#link.close('silent', `silent for ${Math.round(silentMs)} ms: is the node or its network stuck?`)
    }
    this.#judge()
  }

  /** [MS25] After a restart at a new IP address, the dialling peer may resolve the old one for a while. */
  #reverseDialWhenDue(): void {
    if (this.dials || this.#hasLeft) return
    if (++this.#unlinkedBeats * this.#limits.heartbeatMs < this.#limits.reverseDialMs) return
    this.#unlinkedBeats = 0
    this.#dialling.dial()
  }

  status(): LinkStatus {
    const link = this.#link
    return {
      peer: this.id,
      state: link !== undefined ? 'connected' : this.#dialling.isUnderWay ? 'connecting' : 'down',
      reachable: this.#reachable,
      rttMs: link?.rttMs,
      clock: link?.clock.offset,
      phi: link === undefined ? 0 : this.#phi.phi(this.#ports.monotonicMs()),
      ...this.#traffic,
      queuedBytes: link?.queuedBytes ?? 0,
      links: this.#links,
      lastClose: this.#lastClose,
      lastCloseCause: this.#lastCloseCause,
    }
  }

  /** Ends at once, without a close message. */
  abort(): void {
    this.#stopped = true
    this.#dialling.abort()
    this.#link?.abort()
  }

  /** Resolves when no socket is left. */
  async stop(): Promise<void> {
    this.#stopped = true
    const link = this.#link
    link?.close('stopping', 'this node is stopping')
    await Promise.all([link?.closed, this.#dialling.stop()])
  }

  #receive(link: Link, frame: MeshFrame): void {
    const nowMs = this.#ports.monotonicMs()
    const { faults, node } = this.#ports
    if (frame.kind === 'envelopes') link.arrived(frame.envelopes)
    if (faults?.active === true && faults.cuts(link.peer, node, nowMs)) {
      this.#ignore(frame, 'fault')
      return
    }
    this.#phi.signOfLife(nowMs)
    const admitted = this.#ports.claimed(link.peer, frame)
    switch (frame.kind) {
      case 'ping':
        if (frame.purpose !== 'probe') {
          if (link.delay.delaysHeartbeats(nowMs, this.#limits.heartbeatMs)) this.#phi.delayedHeartbeat(nowMs)
          else this.#phi.heartbeat(nowMs, frame.purpose === 'resumed' ? maxSkippedBeats : 0)
          link.delay.onHeartbeat(frame.purpose === 'heartbeat' || frame.purpose === 'resumed')
        }
        link.pong(frame.stampMs)
        return
      case 'pong':
        if (!link.hasPieces) link.delay.onPong(frame.stampMs, nowMs)
        this.#recordRoundTrip(link, frame.stampMs, frame.wallMs)
        if (!this.#ports.confirmed(link.peer, frame, frame.stampMs)) {
          link.close(
            'askAgain',
            'this node has now determined its incarnation: reconnect to repeat the handshake',
          )
        }
        return
      case 'piece':
        return
      case 'envelopes':
        if (!admitted) {
          this.#traffic.dropped += frame.envelopes.length
          this.#ignore(frame, 'an older life')
          return
        }
        this.#traffic.received += frame.envelopes.length
        this.#ports.deliver(link.peer, frame.envelopes)
    }
  }

  /** Messages that arrived and are not delivered. */
  #ignore(frame: MeshFrame, reason: string): void {
    const { recorder } = this.#ports
    if (recorder === undefined || frame.kind !== 'envelopes') return
    for (const envelope of frame.envelopes) recorder.lost(envelope, reason)
  }

  #recordRoundTrip(link: Link, sentMs: number, peerWallMs: number | undefined): void {
    // [MS20] The wall clock is read first, so that a pause between the two readings widens the error bound.
    const wallMs = this.#ports.wallMs()
    const tookMs = Math.max(0, this.#ports.monotonicMs() - sentMs)
    link.rttMs = tookMs
    if (peerWallMs !== undefined) link.clock.heard({ tookMs, wallMs, peerWallMs })
  }

  #closed(link: Link, code: number, reason: string): void {
    const why = link.closedFor ?? closeText(code, reason)
    const cause = link.closedAs ?? closeName(code) ?? 'broken'
    this.#recordClose(why, cause)
    if (this.#link !== link) return
    this.#link = undefined
    const byPeer = link.closedFor === undefined
    this.#ports.note?.('link down', { peer: link.peer, link: link.number, why, cause, byPeer })
    this.#judge()
    if (this.dials) this.#dialling.later()
  }

  #makeDialling(): Dialling {
    const { id } = this
    return new Dialling({
      url: () => urlOf(this.#addresses[this.#tries++ % this.#addresses.length] as PeerAddress),
      limits: this.#limits,
      tlsAgent: this.#ports.tlsAgent,
      isCut: () => this.isCut(this.#ports.monotonicMs()),
      isReverse: !this.dials,
      isMissed: () => this.dials && this.isMissed,
      handshake: () => new Handshake(this.#party, true, name => (name === id ? id : undefined)),
      met: (socket, met) => this.adopt(socket, met),
      failed: (code, reason, isTlsFailure) => {
        const cause = closeName(code) ?? (isTlsFailure ? 'tls' : 'unreachable')
        // The failure of a fallback must not hide the reason why the link went down, unless it needs an operator.
        if (!this.dials && !isTlsFailure && code !== closeCodes.badSecret)
          this.#ports.log('debug', 'reverse dial failed', { peer: id, code, reason })
        else if (reason !== '')
          this.#recordClose(code === noClosing ? reason : closeText(code, reason), cause)
      },
      random: () => this.#ports.random(),
    })
  }

  /** Logs the reason why the link is down, once for each new reason. */
  #recordClose(why: string, cause: CloseCause): void {
    if (why === this.#lastClose) return
    this.#lastClose = why
    this.#lastCloseCause = cause
    const level = isRoutine(cause) ? 'info' : 'warn'
    this.#ports.log(this.#stopped ? 'debug' : level, 'link down', { peer: this.id, why })
  }

  #judge(): void {
    const suspect = this.#phi.phi(this.#ports.monotonicMs()) > this.#limits.phi
    const reachable = this.connected && !suspect
    if (reachable === this.#reachable) return
    this.#reachable = reachable
    this.#ports.log('info', reachable ? 'peer reachable' : 'peer unreachable', { peer: this.id })
    this.#ports.reachable(this.id, reachable)
  }

  #freshPhi(): FailureDetector {
    const { heartbeatMs } = this.#limits
    return new FailureDetector({ intervalMs: heartbeatMs, minDeviationMs: heartbeatMs / 2, window: 100 })
  }
}

function closeText(code: number, reason: string): string {
  const name = closeName(code) ?? `code ${code}`
  return reason === '' ? `the peer closed: ${name}` : `the peer closed: ${name}: ${reason}`
}
