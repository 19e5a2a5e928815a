/** The rooms of one connection. */
import {
  encode,
  type Failure,
  type JoinRequest,
  type RoomMessage,
  type RoomRequest,
  tooManySubscriptions,
} from '../../browser/protocol.ts'
import { subscriberBytes } from '../queries.ts'
import { schemasOf } from './definition.ts'
import { Membership, type RoomsOwner } from './membership.ts'

export class Memberships {
  /** By the number that the page has chosen. */
  readonly all = new Map<number, Membership>()
  readonly #owner: RoomsOwner

  constructor(owner: RoomsOwner) {
    this.#owner = owner
  }

  /** Its share of the memory of the queries. */
  get queryBytes(): number {
    let bytes = 0
    for (const { query } of this.all.values()) bytes += subscriberBytes + query.bytes / query.subscribers.size
    return bytes
  }

  get stateBytes(): number {
    let bytes = 0
    for (const { state } of this.all.values()) bytes += state.length
    return bytes
  }

  receive(request: RoomRequest): void {
    const known = this.all.get(request.id)
    if (request.type === 'set') known?.set(request.state)
    else if (request.type === 'emit') known?.emit(request.number, request.event)
    else {
      this.all.delete(request.id)
      known?.close()
      if (request.type === 'join') this.#join(request)
    }
  }

  close(): void {
    for (const membership of this.all.values()) membership.close()
    this.all.clear()
  }

  #join(request: JoinRequest): void {
    const owner = this.#owner
    const { api, queries } = owner.host
    const { id, name, state } = request
    const schemas = schemasOf(api.functions.get(name))
    const refuse = (error: Failure): void =>
      owner.channel.pushText(encode({ type: 'room', id, error } satisfies RoomMessage))
    if (schemas === undefined) refuse({ code: 'NOT_FOUND', message: `the server has no room named ${name}` })
    else if (this.all.size >= api.limits.maxSubscriptions)
      refuse(tooManySubscriptions(api.limits.maxSubscriptions))
    else {
      const membership = queries.subscribe(request, query => new Membership(owner, request, schemas, query))
      this.all.set(id, membership)
      membership.set(state)
    }
  }
}
