/**
 * One authenticated request and its response, on a connection of their own (SPEC.md, MS30). Nodes use it to find each
 * other when they have no link.
 */
import type { WebSocket } from 'ws'
import type { NodeId } from '../address.ts'
import type { Refusal } from './close-codes.ts'
import { connect, type Target } from './connect.ts'
import { Handshake, type Met, type Party } from './handshake.ts'
import { runHandshake } from './handshake-runner.ts'
import type { MeshLimits } from './options.ts'

export const exchangeQuery = '?exchange'

export interface ExchangeMessage {
  readonly peer: NodeId
  /** Identifies the process that runs under the peer's name. */
  readonly process: string | undefined
  readonly text: string
}

/** With a different cluster name, the proof is not valid for a link. */
function exchangeParty({ cluster, node, secret, acceptedSecret, claim, nonce, process }: Party): Party {
  const testimony: Party['testimony'] = () => ({ settled: false, sightings: new Map() })
  return {
    cluster: `${cluster}${exchangeQuery}`,
    node,
    secret,
    acceptedSecret,
    claim,
    nonce,
    process,
    testimony,
  }
}

export interface ExchangeRequest extends Target {
  readonly peer: NodeId
  readonly text: string
}

/** `response` is undefined if that peer does not respond at the URL within the handshake timeout. */
export function requestExchange(
  { url, tlsAgent, peer, text }: ExchangeRequest,
  party: Party,
  { handshakeMs, maxPayloadBytes }: MeshLimits,
): { readonly socket: WebSocket; readonly response: Promise<ExchangeMessage | undefined> } {
  const socket = connect(
    { url: `${url}${exchangeQuery}`, tlsAgent },
    {
      perMessageDeflate: false,
      maxPayload: maxPayloadBytes,
    },
  )
  const handshake = new Handshake(exchangeParty(party), true, name => (name === peer ? peer : undefined))
  closeAfter(socket, handshakeMs)
  socket.on('open', () => socket.send(handshake.hello()))
  const response = new Promise<ExchangeMessage | undefined>(resolve => {
    socket.on('close', () => resolve(undefined))
    runHandshake(socket, handshake, handshakeMs, met => {
      socket.send(text)
      onMessage(socket, met, message => {
        resolve(message)
        socket.close()
      })
    })
  })
  return { socket, response }
}

/** Accepts any node that knows the secret. Returns a function that aborts the exchange. */
export function acceptExchange(
  socket: WebSocket,
  party: Party,
  { handshakeMs }: MeshLimits,
  respond: (request: ExchangeMessage) => string | undefined,
): (refusal: Refusal) => void {
  closeAfter(socket, handshakeMs)
  const handshake = new Handshake(exchangeParty(party), false, name => name as NodeId)
  return runHandshake(socket, handshake, handshakeMs, met =>
    onMessage(socket, met, request => {
      const response = respond(request)
      if (response === undefined) socket.close()
      else socket.send(response)
    }),
  )
}

function onMessage(
  socket: WebSocket,
  { peer, process }: Met,
  then: (message: ExchangeMessage) => void,
): void {
  socket.once('message', data => then({ peer, process, text: data.toString() }))
}

function closeAfter(socket: WebSocket, timeoutMs: number): void {
  const timer = setTimeout(() => socket.terminate(), timeoutMs)
  socket.once('close', () => clearTimeout(timer))
}
