/**
 * The handshake that authenticates both ends (SPEC.md, MS3–MS6): hello, challenge, proof, welcome, ready. Each side
 * proves that it knows the cluster's secret, by an HMAC-SHA256 over everything said before, both nonces included.
 * Then each tells its sightings of the other and of all other nodes, as the amnesia rule needs them. A pure state
 * machine: no socket, no clock.
 *
 * The dialler proves itself first, so that a stranger cannot collect proofs and guess the secret from them.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import { crc32 } from 'node:zlib'
import type { NodeId } from '../address.ts'
import { isIncarnation, noIncarnation } from '../membership/data-loss-detection.ts'
import type { Testimony, WitnessLists } from '../membership/witnesses.ts'
import { numbersEnd } from '../recorder/format/layout.ts'
import { decodeProgress, encodeProgress, type PeerProgressFields } from '../storage/peer-progress-format.ts'
import type { Sighting } from '../storage/storage.ts'
import { Refusal } from './close-codes.ts'
import { type ConfigCheck, checkPeerConfig } from './config-check.ts'
import type { Claim } from './frame.ts'
import { isCount } from './frame-error.ts'

/** Raised when a node of the new version could not talk with a node of the old one. */
export const wireVersion = 10

export interface Party {
  readonly cluster: string
  readonly node: NodeId
  readonly secret: string
  /** A second secret that peers may use. This node never sends a proof of it (MS40). */
  readonly acceptedSecret?: string | undefined
  /** This node's claim, read when the hello is written. */
  claim(): Claim
  /** This node's sightings, read once the peer has proved its identity. */
  testimony(): Testimony
  /** 16 random bytes in hex. */
  nonce(): string
  readonly agreement?: ConfigCheck | undefined
  /** Random; distinguishes this process from others with the same node name. */
  readonly process?: string | undefined
  /** Whether another process holds the link of this name (MS31). */
  isDuplicate?(peer: NodeId, process: string | undefined): boolean
}

interface Hello extends Claim {
  readonly version: number
  readonly cluster: string
  readonly node: string
  readonly nonce: string
  /** Not covered by the proofs, whose input is fixed by the wire version. */
  readonly process?: string | undefined
}

/** The result of the handshake: the authenticated peer, its claim and its sightings. */
export interface Met {
  readonly peer: NodeId
  readonly process?: string | undefined
  readonly claim: Claim
  readonly testimony: Testimony
  /** The positions, in recordings, of the first message in either direction. Both ends derive the same two. */
  readonly first: { readonly sent: number; readonly received: number }
}

export type HandshakeStep = { readonly say?: string; readonly met?: Met }

type Expected = (node: string, isReverse: boolean) => NodeId | undefined

type Phase = 'hello' | 'challenge' | 'proof' | 'welcome' | 'ready' | 'done'

export class Handshake {
  /** The peer, once it has proved that it knows the secret. */
  proved: NodeId | undefined
  #phase: Phase
  #ours: Hello
  #theirs: Hello | undefined
  readonly #party: Party
  readonly #dials: boolean
  readonly #expected: Expected

  /** `expected` maps a claimed name to the peer that it stands for on this link, or to undefined. */
  constructor(party: Party, dials: boolean, expected: Expected) {
    this.#party = party
    this.#dials = dials
    this.#expected = expected
    this.#phase = dials ? 'challenge' : 'hello'
    this.#ours = {
      version: wireVersion,
      cluster: party.cluster,
      node: party.node,
      ...party.claim(),
      nonce: party.nonce(),
      process: party.process,
    }
  }

  /** The dialler's first message. `reverse` distinguishes a reverse dial (MS25) from a knock. */
  hello(reverse = false): string {
    return JSON.stringify({ type: 'hello', ...this.#ours, ...(reverse && { reverse }) })
  }

  /** Throws a `Refusal` if the link must end. */
  receive(text: string): HandshakeStep {
    const message = parse(text)
    if (message.type !== this.#phase) {
      throw new Refusal('notAFrame', `expected ${this.#phase} of the mesh handshake`)
    }
    switch (this.#phase) {
      case 'hello':
        return this.#onHello(message)
      case 'challenge':
        return this.#onChallenge(message)
      case 'proof':
        return this.#onProof(message)
      case 'welcome':
        return this.#onWelcome(message)
      default:
        return this.#onReady(message)
    }
  }

  #onHello(message: Fields): HandshakeStep {
    this.#theirs = this.#checked(message)
    this.#phase = 'proof'
    return { say: JSON.stringify({ type: 'challenge', ...this.#ours }) }
  }

  #onChallenge(message: Fields): HandshakeStep {
    this.#theirs = this.#checked(message)
    this.#phase = 'welcome'
    return { say: JSON.stringify({ type: 'proof', proof: this.#proof(true) }) }
  }

  #onProof(message: Fields): HandshakeStep {
    this.#demandProof(message)
    if (this.#party.isDuplicate?.(this.#peer(), this.#theirs?.process)) {
      throw new Refusal('replaced', `another process is connected as ${this.#peer()}: stop one of the two`)
    }
    this.#phase = 'ready'
    this.proved = this.#peer()
    return { say: JSON.stringify({ type: 'welcome', proof: this.#proof(false), ...this.#memberFields() }) }
  }

  #onWelcome(message: Fields): HandshakeStep {
    this.#demandProof(message)
    this.proved = this.#peer()
    checkPeerConfig(this.#party.agreement, this.#peer(), message.terms)
    this.#phase = 'done'
    return {
      say: JSON.stringify({ type: 'ready', ...this.#memberFields() }),
      met: this.#met(message),
    }
  }

  #onReady(message: Fields): HandshakeStep {
    checkPeerConfig(this.#party.agreement, this.#peer(), message.terms)
    this.#phase = 'done'
    return { met: this.#met(message) }
  }

  #checked(message: Fields): Hello {
    const { version, cluster, node, nonce, incarnation, turn } = message
    if (version !== wireVersion) {
      throw new Refusal(
        'badVersion',
        `this node uses wire version ${wireVersion}: run the same release on both nodes`,
      )
    }
    if (cluster !== this.#party.cluster) {
      throw new Refusal(
        'wrongCluster',
        'cluster id mismatch: give both nodes the same cluster id, or correct the addresses',
      )
    }
    const peer = typeof node === 'string' ? this.#expected(node, message.reverse === true) : undefined
    if (peer === undefined) {
      throw new Refusal('unknownNode', 'unexpected node id: use the same member list on both nodes')
    }
    if (typeof nonce !== 'string' || nonce.length < 32 || nonce.length > 128 || !isClaim(incarnation, turn)) {
      throw new Refusal('notAFrame', 'invalid mesh hello message')
    }
    return {
      version: wireVersion,
      cluster: this.#party.cluster,
      node: peer,
      incarnation,
      turn: turn as number,
      nonce,
      process: typeof message.process === 'string' ? message.process : undefined,
    }
  }

  #demandProof(message: Fields): void {
    const { proof } = message
    const { secret, acceptedSecret } = this.#party
    const given = Buffer.from(typeof proof === 'string' ? proof : '', 'hex')
    const matches = [secret, acceptedSecret || secret].map(key => {
      const expected = Buffer.from(this.#proof(!this.#dials, key), 'hex')
      return given.length === expected.length && timingSafeEqual(given, expected)
    })
    if (!matches.includes(true)) {
      throw new Refusal(
        'badSecret',
        'wrong cluster secret: give both nodes the same one; in a rotation, finish each step on all nodes first',
      )
    }
  }

  /** Covers the role of the prover and everything both sides said, so that a proof is valid for nothing else. */
  #proof(byDialler: boolean, secret: string = this.#party.secret): string {
    const [dialler, accepter] = this.#dials ? [this.#ours, this.#theirs] : [this.#theirs, this.#ours]
    const said = [byDialler ? 'dialler' : 'accepter', words(dialler), words(accepter)]
    return createHmac('sha256', secret).update(JSON.stringify(said)).digest('hex')
  }

  /** Told to members only. */
  #memberFields(): Fields {
    const { settled, sightings, asked } = this.#party.testimony()
    const seen = [...sightings].map(([node, sighting]) => [node, ...encodeProgress(sighting)])
    const { agreement } = this.#party
    return { settled, seen, ...(asked && { asked }), ...(agreement && { terms: agreement.terms }) }
  }

  #met(message: Fields): Met {
    const { incarnation = '', turn = 0, process } = this.#theirs ?? {}
    const first = { sent: firstPosition(this.#ours.nonce), received: firstPosition(this.#theirs?.nonce) }
    return {
      peer: this.#peer(),
      process,
      claim: { incarnation, turn },
      testimony: testimonyOf(message),
      first,
    }
  }

  #peer(): NodeId {
    return (this.#theirs?.node ?? '') as NodeId
  }
}

/** Any number that both ends know, and that differs from link to link. */
function firstPosition(nonce = ''): number {
  return -1 - (crc32(nonce) % numbersEnd)
}

type Fields = Readonly<Record<string, unknown>>

function parse(text: string): Fields {
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null) return value as Fields
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
  }
  throw new Refusal('notAFrame', 'invalid mesh handshake message')
}

function words(hello: Hello | undefined): unknown[] {
  if (hello === undefined) return []
  return [hello.version, hello.cluster, hello.node, hello.incarnation, hello.turn, hello.nonce]
}

function isClaim(incarnation: unknown, turn: unknown): incarnation is string {
  if (typeof incarnation !== 'string' || !isCount(turn)) return false
  return incarnation === noIncarnation || isIncarnation(incarnation)
}

function testimonyOf({ settled, seen, asked }: Fields): Testimony {
  if (typeof settled !== 'boolean' || !Array.isArray(seen)) {
    throw new Refusal('notAFrame', 'not a list of sightings')
  }
  const sightings = new Map(seen.map(sightingIn))
  return { settled, sightings, ...(asked !== undefined && { asked: listsIn(asked) }) }
}

function listsIn(value: unknown): WitnessLists {
  const { epoch, lists } = (value ?? {}) as Partial<Record<string, unknown>>
  const isList = (list: unknown): list is readonly NodeId[] =>
    Array.isArray(list) && list.length > 0 && list.every(node => typeof node === 'string')
  if (isCount(epoch) && Array.isArray(lists) && lists.length > 0 && lists.every(isList)) {
    return { epoch, lists }
  }
  throw new Refusal('notAFrame', 'not a list of witnesses')
}

function sightingIn(value: unknown): readonly [NodeId, Sighting] {
  if (Array.isArray(value)) {
    const [node, incarnation, turn, hearsay] = value as unknown[]
    const isSighting = typeof incarnation === 'string' && isIncarnation(incarnation) && isCount(turn)
    if (typeof node === 'string' && isSighting && (hearsay === undefined || hearsay === true)) {
      const fields: PeerProgressFields = hearsay ? [incarnation, turn, true] : [incarnation, turn]
      return [node as NodeId, decodeProgress(fields)]
    }
  }
  throw new Refusal('notAFrame', 'not a sighting')
}
