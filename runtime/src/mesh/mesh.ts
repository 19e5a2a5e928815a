/**
 * The links of one node to all its peers (SPEC.md, MS1–MS17). Each pair of nodes shares one WebSocket, dialled by the
 * node with the smaller id, on the path `/mesh` of the server that also carries HTTP. Lossy by contract: protocols
 * send again.
 */

import { randomBytes } from 'node:crypto'
import type { IncomingMessage, Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { nanoid } from 'nanoid'
import { type WebSocket, WebSocketServer } from 'ws'
import type { NodeId } from '../address.ts'
import { type AlignedInterval, alignedInterval } from '../aligned-interval.ts'
import type { Envelope } from '../kernel/ports.ts'
import { closeCodes, Refusal } from './close-codes.ts'
import { termsFit } from './config-check.ts'
import { transports } from './connect.ts'
import { acceptExchange, type ExchangeMessage, exchangeQuery, requestExchange } from './exchange.ts'
import { Handshake, type Party } from './handshake.ts'
import { runHandshake } from './handshake-runner.ts'
import {
  defaultMeshLimits,
  type LinkStatus,
  type MeshLimits,
  type MeshPorts,
  type PeerAddress,
} from './options.ts'
import { meshPath, Peer, urlOf } from './peer.ts'

export class Mesh {
  readonly #ports: MeshPorts
  readonly #limits: MeshLimits
  readonly #party: Party
  readonly #peers = new Map<string, Peer>()
  readonly #sockets: WebSocketServer
  /** Unproven connections, the oldest first, each with the function that breaks it off. */
  readonly #greeting = new Map<WebSocket, (refusal: Refusal) => void>()
  /** Exchanges that this node has started. */
  readonly #exchanges = new Set<WebSocket>()
  #detach: (() => void) | undefined
  #beats: AlignedInterval | undefined
  #lastBeatAt = 0

  constructor(ports: MeshPorts) {
    this.#ports = ports
    this.#limits = { ...defaultMeshLimits, ...ports.limits }
    const { cluster, node, secret, agreement } = ports
    if (agreement !== undefined && !termsFit(agreement.terms)) throw new RangeError('the terms are too long')
    this.#party = {
      cluster,
      node,
      secret,
      acceptedSecret: ports.acceptedSecret,
      claim: ports.claim,
      testimony: ports.testimony,
      nonce: () => randomBytes(16).toString('hex'),
      agreement,
      process: nanoid(),
      isDuplicate: (peer, process) => this.isDuplicate(peer, process),
    }
    for (const address of ports.peers) this.#add(address)
    this.#sockets = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: this.#limits.maxPayloadBytes,
    })
  }

  #add(address: PeerAddress): Peer {
    const peer = new Peer(address, this.#party, this.#ports, this.#limits)
    this.#peers.set(address.id, peer)
    return peer
  }

  /** [MS23] Links to nodes that have joined the cluster, or moved, since this one started. */
  meet(addresses: readonly PeerAddress[]): void {
    for (const address of addresses) {
      const peer = this.#peers.get(address.id)
      if (peer !== undefined) peer.meet(address)
      else if (address.id !== this.#party.node) this.#add(address).begin()
    }
  }

  /** Takes the upgrades of `/mesh` and leaves all others alone. Without `acceptsLinks`, it serves only exchanges. */
  attach(server: Server, { acceptsLinks = true } = {}): void {
    const upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => {
      if (request.url?.split('?', 1)[0] !== meshPath) return
      if (acceptsLinks || request.url.endsWith(exchangeQuery)) this.#upgrade(request, socket, head)
      else socket.destroy()
    }
    server.on('upgrade', upgrade)
    this.#detach = () => server.off('upgrade', upgrade)
  }

  start(): void {
    this.#lastBeatAt = this.#ports.monotonicMs()
    this.#beats = alignedInterval(() => this.#beat(), this.#limits.heartbeatMs, { ref: true })
    for (const peer of this.#peers.values()) peer.begin()
  }

  /** The peers that dial this node may have failed while its port was closed (MS17). */
  knock(): void {
    for (const peer of this.#peers.values()) if (!peer.dials && !peer.connected) peer.begin()
  }

  /** Envelopes are lost if there is no link to the peer, or its queue is full. */
  transmit(peer: NodeId, envelopes: readonly Envelope[]): void {
    this.#peers.get(peer)?.send(envelopes)
  }

  /** [MS30] Undefined if that node does not respond at the address. */
  async exchange(address: PeerAddress, text: string): Promise<ExchangeMessage | undefined> {
    if (this.#isCut(address.id)) return undefined
    const request = { url: urlOf(address), tlsAgent: this.#ports.tlsAgent, peer: address.id, text }
    const { socket, response } = requestExchange(request, this.#party, this.#limits)
    this.#exchanges.add(socket)
    socket.on('error', error => this.#ports.log('debug', 'mesh exchange failed', { error: error.message }))
    socket.on('close', () => this.#exchanges.delete(socket))
    return response
  }

  /** [MS31] Whether the name belongs to a different process: this one, or the one at the end of a link. */
  isDuplicate(name: string, process: string | undefined): boolean {
    if (name === this.#party.node) return process !== this.#party.process
    return this.#peers.get(name)?.isDuplicate(process) === true
  }

  #isCut(name: string): boolean {
    return this.#peers.get(name)?.isCut(this.#ports.monotonicMs()) === true
  }

  /** Pings every peer now. */
  ping(): void {
    for (const peer of this.#peers.values()) peer.ping()
  }

  /** [MS50] The retransmission timeout of the link; 0 for an unreachable peer. */
  timeoutMs(peer: NodeId): number {
    return this.#peers.get(peer)?.timeoutMs() ?? 0
  }

  connected(peer: NodeId): boolean {
    return this.#peers.get(peer)?.connected === true
  }

  links(): LinkStatus[] {
    return [...this.#peers.values()]
      .filter(peer => peer.connected || peer.isMissed)
      .map(peer => peer.status())
  }

  /** Resolves when every link has closed. */
  async stop(): Promise<void> {
    this.#end()
    await Promise.all([...this.#peers.values()].map(peer => peer.stop()))
  }

  /** Ends every link at once. Queued messages no longer leave. */
  abort(): void {
    this.#end()
    for (const peer of this.#peers.values()) peer.abort()
  }

  #end(): void {
    this.#beats?.stop()
    this.#detach?.()
    for (const socket of [...this.#greeting.keys(), ...this.#exchanges]) socket.terminate()
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    this.#sockets.handleUpgrade(request, socket, head, accepted => {
      transports.set(accepted, socket)
      this.#makeRoom()
      accepted.on('error', error =>
        this.#ports.log('debug', 'mesh connection failed', { error: error.message }),
      )
      if (request.url?.endsWith(exchangeQuery)) this.#acceptExchange(accepted)
      else this.#accept(accepted)
    })
  }

  #acceptExchange(socket: WebSocket): void {
    const abort = acceptExchange(socket, this.#party, this.#limits, request =>
      this.#isCut(request.peer) ? undefined : this.#ports.onExchange?.(request),
    )
    this.#greeting.set(socket, abort)
    socket.on('close', () => this.#greeting.delete(socket))
  }

  #accept(socket: WebSocket): void {
    const handshake = new Handshake(this.#party, false, (name, isReverse) => {
      const peer = this.#peers.get(name)
      if (!isReverse || peer?.connected) peer?.knocked()
      if (peer?.isCut(this.#ports.monotonicMs())) socket.terminate()
      return peer?.id
    })
    socket.on('close', (code, reason) => {
      this.#greeting.delete(socket)
      if (code === closeCodes.disagree)
        this.#dialler(handshake.proved ?? '')?.disagrees(reason.toString('utf8'))
    })
    const breakOff = runHandshake(socket, handshake, this.#limits.handshakeMs, met => {
      this.#greeting.delete(socket)
      const peer = this.#peers.get(met.peer)
      // [MS25] If both ends dialled at once, both keep the link of the smaller id.
      if (peer?.dials && peer.connected) socket.terminate()
      else peer?.adopt(socket, met)
    })
    this.#greeting.set(socket, breakOff)
  }

  /**
   * A member proves itself within milliseconds, so the connection that has waited longest is the least likely member.
   */
  #makeRoom(): void {
    for (const [socket, breakOff] of this.#greeting) {
      if (this.#greeting.size < this.#limits.handshakes) return
      this.#greeting.delete(socket)
      breakOff(new Refusal('tooSlow', 'too many unfinished handshakes: is that port a node of the mesh?'))
    }
  }

  /** The peer of this name, if it is one that dials this node. */
  #dialler(name: string): Peer | undefined {
    const peer = this.#peers.get(name)
    return peer === undefined || peer.dials ? undefined : peer
  }

  #beat(): void {
    const nowMs = this.#ports.monotonicMs()
    const stalled = nowMs - this.#lastBeatAt > 3 * this.#limits.heartbeatMs
    this.#lastBeatAt = nowMs
    for (const peer of this.#peers.values()) peer.beat(stalled)
  }
}
