/** The ports that a mesh gets from its node, and its limits. */

import type { Agent } from 'node:https'
import type { Json } from '../actor.ts'
import type { NodeId } from '../address.ts'
import type { FaultPlane } from '../faults/plane.ts'
import type { DeadLetterReason, Envelope } from '../kernel/ports.ts'
import type { Testimony } from '../membership/witnesses.ts'
import type { Recorder } from '../recorder/recorder.ts'
import type { CloseCause } from './close-codes.ts'
import type { ConfigCheck } from './config-check.ts'
import type { ExchangeMessage } from './exchange.ts'
import type { Claim } from './frame.ts'
import type { Met } from './handshake.ts'
import type { ClockOffset } from './peer-clock.ts'

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'
export type Log = (level: LogLevel, message: string, fields: Readonly<Record<string, unknown>>) => void

export interface PeerAddress {
  readonly id: NodeId
  readonly host: string
  readonly port: number
  /** If the peer shares its server with others: the part of the path before `/mesh`, for example `/_synod`. */
  readonly path?: string
  /** Whether its server speaks TLS. */
  readonly isSecure?: boolean
  /** Nobody needs it, so it is no longer dialled once it has been away for a while (MS24). */
  readonly hasLeft?: boolean
}

export interface MeshLimits {
  /** The largest WebSocket message accepted. No frame sent is larger. */
  readonly maxPayloadBytes: number
  /**
   * A turn is split when its frame grows to about this size. A message above `maxPayloadBytes` is cut into pieces of
   * it.
   */
  readonly frameBytes: number
  /** The longest message that can be sent, in pieces: a little more than a row may have. */
  readonly messageBytes: number
  /**
   * How much may wait for one slow peer, and as much again in pieces. Beyond it, envelopes are dropped and counted.
   */
  readonly queueBytes: number
  readonly handshakeMs: number
  /** How many connections may be unproven. */
  readonly handshakes: number
  readonly heartbeatMs: number
  /** A link that carries nothing for this long is closed and dialled again. */
  readonly silenceMs: number
  /** Above this value a peer is suspect (see membership/SPEC.md). */
  readonly phi: number
  readonly backoffMs: number
  readonly maxBackoffMs: number
  /** Without a link, the node with the larger id dials at this interval (MS25). */
  readonly reverseDialMs: number
}

export const defaultMeshLimits: MeshLimits = {
  maxPayloadBytes: 16 * 1024 * 1024,
  frameBytes: 1024 * 1024,
  messageBytes: 512 * 1024 * 1024,
  queueBytes: 32 * 1024 * 1024,
  handshakeMs: 5_000,
  handshakes: 32,
  heartbeatMs: 200,
  silenceMs: 5_000,
  phi: 8,
  backoffMs: 40,
  maxBackoffMs: 1_000,
  reverseDialMs: 1_500,
}

export type Lost = Extract<DeadLetterReason, 'unreachable' | 'cannot be sent'>

export interface MeshPorts {
  readonly cluster: string
  readonly node: NodeId
  readonly secret: string
  /** A second secret that peers may use (MS40). */
  readonly acceptedSecret?: string | undefined
  /** If present, every outgoing connection uses TLS through this agent, whatever the peer's address says. */
  readonly tlsAgent?: Agent | undefined
  /** The other members. */
  readonly peers: readonly PeerAddress[]
  /** This node's incarnation and claimed turn, read for every frame. */
  claim(): Claim
  /** This node's sightings of its peers, read for every new link. */
  testimony(): Testimony
  /**
   * A peer claims its incarnation and turn. Returns false if the claim is from an older life, whose messages must be
   * dropped.
   */
  claimed(peer: NodeId, claim: Claim): boolean
  /** Responds to the `exchange` of another node (MS30). Undefined rejects it. */
  readonly onExchange?: ((request: ExchangeMessage) => string | undefined) | undefined
  /** A peer told its sightings on a new link. */
  witnessed(met: Met): void
  /**
   * A peer answered a ping that was sent at `askedMs`. Returns false if the peer must be asked for its sightings
   * again, on a new link.
   */
  confirmed(peer: NodeId, claim: Claim, askedMs: number): boolean
  deliver(peer: NodeId, envelopes: readonly Envelope[]): void
  /**
   * Called for envelopes that were not sent: without a link, with a full queue, or because they can never be sent.
   */
  lost(envelopes: readonly Envelope[], why: Lost): void
  /** Reachable means connected and not suspect. */
  reachable(peer: NodeId, reachable: boolean): void
  /** No link comes up to a peer with different terms. */
  readonly agreement?: ConfigCheck | undefined
  readonly faults: FaultPlane | undefined
  readonly recorder?: Recorder | undefined
  /** Links that come up and go down, for readers. */
  note?(name: string, attributes: Readonly<Record<string, Json>>): void
  monotonicMs(): number
  wallMs(): number
  random(): number
  log: Log
  readonly limits?: Partial<MeshLimits>
}

export interface LinkStatus {
  readonly peer: NodeId
  readonly state: 'connected' | 'connecting' | 'down'
  /** Connected and not suspect. */
  readonly reachable: boolean
  readonly rttMs: number | undefined
  /** The distance between the peer's wall clock and this node's. */
  readonly clock: ClockOffset | undefined
  readonly phi: number
  /** Envelopes since this process started. */
  readonly sent: number
  readonly received: number
  /** Not sent (no link, full queue, too long) or not accepted (an older life). */
  readonly dropped: number
  readonly sentBytes: number
  readonly receivedBytes: number
  readonly queuedBytes: number
  /** How many links have come up so far. */
  readonly links: number
  /** The reason why the last link ended or did not come up. */
  readonly lastClose: string | undefined
  /** The kind of `lastClose`. */
  readonly lastCloseCause?: CloseCause | undefined
}
