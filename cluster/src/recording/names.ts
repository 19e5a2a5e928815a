/** What the names in a recording mean: addresses, calls, transactions, and the messages of logs. */
import type { Subject } from '@synod/runtime/host'

/** Parts of an address `node/type/name`. */
export function nodeOf(address: string): string {
  return address.slice(0, Math.max(0, address.indexOf('/')))
}
export function actorTypeOf(address: string): string {
  return address.split('/', 2)[1] ?? ''
}
/** For actors of a replicated group, its name: `stock.0`. Its later logs are `stock.0~1` and so on. */
export function groupOf(address: string): string {
  const end = address.lastIndexOf('~')
  return address.slice(address.lastIndexOf('/') + 1, end < 0 ? undefined : end)
}

/** `stock.0` → `stock` */
export function serviceOf(group: string): string {
  const dot = group.lastIndexOf('.')
  return dot < 0 ? group : group.slice(0, dot)
}

/** Actors of this type are the front doors of groups (`replicaType` of the actors package). */
export const replicaType = 'learner'

/** Whether the actor stores the keys of a quorum keyspace. */
export function isQuorumReplica(address: string): boolean {
  return actorTypeOf(address) === 'quorumReplica'
}

/** An actor that works for one caller at a time: a session or a service, and no member of a group. */
export function isRequester(address: string): boolean {
  return groupOf(address) === 'main'
}
/** The same, or a request at an edge: it has no address. */
export function isAsker(address: string): boolean {
  return address === '' || isRequester(address)
}

/** Whether a message type asks a member to store a slot, in Paxos or in Viewstamped Replication. */
export function isAccept(type: string): boolean {
  return type === 'accept' || type === 'prepareOp'
}
/** Whether it is the response to such a message. */
export function isAccepted(type: string): boolean {
  return type === 'accepted' || type === 'prepareOk'
}

export function transactionKey({ transaction }: Subject): string | undefined {
  return transaction === undefined ? undefined : `${transaction.session}:${transaction.sequence}`
}

/** The transaction and the call that a record names, as keys. */
export function keysOf(subject: Subject): readonly string[] {
  const transaction = transactionKey(subject)
  const call = subject.call === undefined ? undefined : `${subject.call.asker}#${subject.call.number}`
  if (transaction === undefined) return call === undefined ? none : [call]
  return call === undefined ? [transaction] : [transaction, call]
}
const none: readonly string[] = []
