/**
 * Acts as a member of the cluster that is down, with the cluster's secret. So corrupt frames reach the decoders behind
 * the handshake, and not the handshake itself. The recorded frames are those that the other members send to this
 * member, turned around.
 *
 * Nodes trust that a member follows its protocol (ARCHITECTURE.md, "Assumptions"): a well-formed but false message is
 * a Byzantine fault. So the recorded envelopes are addressed to an actor that does not exist, where their content
 * has no effect.
 */
import type { Address, NodeId } from '@synod/runtime/protocol'
import { type CloseName, closeCodes } from '../../../runtime/src/mesh/close-codes.ts'
import {
  type Claim,
  decodeFrame,
  encodeEnvelopes,
  encodePing,
  encodePong,
} from '../../../runtime/src/mesh/frame.ts'
import { Handshake, type Party } from '../../../runtime/src/mesh/handshake.ts'
import type { Endpoint, Target } from './attack.ts'
import { type Message, RawSocket } from './raw-socket.ts'

export const documentedMesh: ReadonlyMap<number, string> = new Map(
  Object.entries(closeCodes).map(([name, code]) => [code, name as CloseName]),
)

export interface Member {
  readonly cluster: string
  readonly secret: string
  readonly node: NodeId
}

/** The highest possible incarnation, so that no corrupt claim makes later frames look older. */
const claim: Claim = { incarnation: '999999999999999-z', turn: 1 }

export function partyOf({ cluster, secret, node }: Member): Party {
  // The node sends its terms first, and accepts its own.
  const agreement = {
    terms: '',
    differs(_peer: NodeId, theirs: string): undefined {
      agreement.terms = theirs
    },
  }
  return {
    agreement,
    cluster,
    secret,
    node,
    claim: () => claim,
    testimony: () => ({ settled: false, sightings: new Map() }),
    nonce: () => '0'.repeat(32),
  }
}

/** Opens a link as `member` to the node at `url`. `onFrame` receives the frames that the node sends. */
export async function join(
  url: string,
  peer: NodeId,
  member: Member,
  onFrame: (bytes: Buffer) => void,
): Promise<Target> {
  const handshake = new Handshake(partyOf(member), true, name => (name === peer ? peer : undefined))
  let welcomed: () => void = () => undefined
  const met = new Promise<void>(resolve => {
    welcomed = resolve
  })
  const onMessage = ({ isText, bytes }: Message) => {
    if (!isText) return onFrame(bytes)
    const step = handshake.receive(bytes.toString())
    if (step.say !== undefined) socket.sendText(step.say)
    if (step.met !== undefined) welcomed()
  }
  const socket: RawSocket = await RawSocket.open(url, '/mesh', onMessage)
  socket.sendText(handshake.hello())
  const end = await Promise.race([met, socket.closed])
  if (end !== undefined) throw new Error(`${url}/mesh closed during the handshake: ${end.code} ${end.reason}`)
  return {
    send: (...messages) => socket.sendBinary(...messages),
    closed: socket.closed,
    destroy: () => socket.destroy(),
  }
}

export function meshSocket(url: string, peer: NodeId, member: Member): Endpoint {
  return {
    documented: documentedMesh,
    burst: 32,
    open: answered =>
      join(url, peer, member, bytes => {
        const frame = decodeFrame(bytes, peer, member.node)
        if (frame.kind === 'pong' && frame.stampMs >= firstStamp) answered(frame.stampMs - firstStamp)
      }),
    question: number => encodePing(claim, firstStamp + number),
  }
}

/** No corrupt heartbeat contains such a high timestamp. */
const firstStamp = 2 ** 52

/** Records frames of envelopes until there are `count`. `provoke` makes the node send messages. */
export async function recordMesh(
  url: string,
  peer: NodeId,
  member: Member,
  count: number,
  provoke: () => Promise<unknown>,
): Promise<Uint8Array[]> {
  const recorded: Uint8Array[] = []
  const link = await join(url, peer, member, bytes => {
    const frame = decodeFrame(bytes, peer, member.node)
    if (frame.kind !== 'envelopes' || frame.envelopes.length === 0) return
    const reversed = frame.envelopes.map(({ message, request, isReply, trace }) => ({
      to: `${peer}/nobody/${recorded.length}` as Address,
      from: `${member.node}/stranger/x` as Address,
      message,
      ...(trace === undefined ? {} : { trace }),
      ...(request === undefined ? {} : { request: { node: isReply ? peer : member.node, id: request.id } }),
      ...(isReply === true ? { isReply } : {}),
    }))
    recorded.push(encodeEnvelopes(claim, reversed))
  })
  const closed = link.closed.then(({ code, reason }) => `the link was closed with ${code}: ${reason}`)
  while (recorded.length < count) {
    const failure = await Promise.race([closed, provoke().then(() => undefined)])
    if (failure !== undefined) throw new Error(failure)
    link.send(encodePing(claim, 0))
  }
  link.destroy()
  return [...recorded, encodePing(claim, 1), encodePong(claim, 1.5, 1e12)]
}
