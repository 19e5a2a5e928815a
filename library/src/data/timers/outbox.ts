/** Changes the outbox and the count of a sender, outside its methods. */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import { getOrCreate, type Json } from '@synod/runtime/protocol'
import type { Actor } from '../model/actors/definition.ts'
import type { TimerFailure } from '../model/actors/draft-timers.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import { tag } from '../model/values/tags.ts'
import type { Store } from '../store/store.ts'
import type { Drafts } from '../transactions/drafts.ts'
import type { DeliveryPorts } from './delivery.ts'
import type { Agenda } from './model/agenda.ts'
import { type Mark, markAfter, pairKey, requestOf, requestRowIn, senderPrefix } from './model/message-rows.ts'
import { describeRequest, type Message, type OutboxRequest } from './model/timers.ts'

export interface Sender {
  readonly actor: Actor
  readonly key: string
}

/** The identities of indexes are computed once for each definition. */
const outboxes = new WeakMap<Actor, Actor>()

/** The same row, but its timers do not fire, because one that fails must not hold back the requests. */
export function outboxOf(actor: Actor): Actor {
  // It shares the record of the type, because it stores the migrated state.
  const { type, definition, earlierDefaults } = actor
  return getOrCreate(outboxes, actor, () => ({
    type,
    definition: { ...definition },
    ...(earlierDefaults && { earlierDefaults }),
    isInternal: true,
    isOutbox: true,
  }))
}

export function changeOutbox<Result>(
  tx: Drafts,
  actor: Actor,
  key: string,
  change: (agenda: Agenda) => Result,
): Promise<Result> {
  return tx.call(actor, key, { name: '', args: undefined, onOutbox: change }) as Promise<Result>
}

/** [OB8] The requests whose import has not finished. */
export async function heldByImports(
  { store, caller }: DeliveryPorts,
  outbox: readonly OutboxRequest[],
): Promise<{ readonly held: readonly OutboxRequest[]; readonly failure: TimerFailure | undefined }> {
  const rows = [...new Set(outbox.flatMap(({ importRow }) => importRow ?? []))].map(key => ({
    keyspace,
    key,
  }))
  const found = rows.length === 0 ? [] : await store.readRows(rows, await caller())
  const held = outbox.filter(({ importRow }) =>
    rows.some(({ key }, at) => key === importRow && found[at]?.version !== 0),
  )
  const error = held[0] && new Unavailable('its import has not finished')
  return {
    held,
    failure: held[0] && { timer: describeRequest(held[0]), error, isRequest: true, isExpected: true },
  }
}

/** [OB12] Moves the oldest requests that an earlier release, an import or a large transaction has left in an outbox. */
export async function moveStoredOutbox(
  ports: DeliveryPorts,
  { actor, key }: Sender,
  outbox: readonly OutboxRequest[],
): Promise<TimerFailure | undefined> {
  const { held, failure } = await heldByImports(ports, outbox)
  if (held[0] === outbox[0]) return failure
  const finished = new Set(outbox.filter(one => !held.includes(one)).map(({ importRow }) => importRow))
  await ports.transaction(tx => changeOutbox(tx, outboxOf(actor), key, agenda => agenda.release(finished)), {
    type: actor.type,
    key,
  })
  return undefined
}

/** [OB7] Resolves to the message, with tags in its arguments, or to undefined if it is not pending. `all`: with its whole pair. */
export async function dropMessage(
  tx: Drafts,
  { actor, key }: Sender,
  { id, all = false }: { readonly id: string; readonly all?: boolean | undefined },
  store: Store,
  caller: Caller,
): Promise<Message | undefined> {
  const prefix = senderPrefix(rowKey(actor.type, key))
  const finish = async (request: OutboxRequest, row = ''): Promise<Message> => {
    const pair = pairKey(prefix, request)
    if (all) {
      await dropRows(store, pair, row, caller)
      await changeOutbox(tx, outboxOf(actor), key, agenda => {
        for (const one of agenda.scheduled.outbox ?? []) if (pairKey(prefix, one) === pair) agenda.take(one)
      })
    }
    // The next message of the pair need not wait for the backoff of this one.
    await tx.rewrite(pair, mark => mark && (markAfter((mark as Mark).state, 0) as unknown as Row))
    return tag(request as unknown as Json) as unknown as Message
  }
  const taken = await changeOutbox(tx, outboxOf(actor), key, agenda => agenda.take({ id }))
  if (taken !== undefined) return finish(taken)
  for (let [after, more] = [prefix, true]; more; ) {
    const page = await store.scan(prefix, after, caller)
    for (const entry of page.entries) {
      const state = requestRowIn(entry.value)
      if (state === undefined || requestOf(state).id !== id) continue
      return (await tx.remove(entry.key)) ? finish(requestOf(state), entry.key) : undefined
    }
    ;[after, more] = [page.entries.at(-1)?.key ?? after, page.more]
  }
  return undefined
}

/** [OB7] Discards the other messages of a pair. While `kept` is stuck, none of them is delivered. */
async function dropRows(store: Store, pair: string, kept: string, caller: Caller): Promise<void> {
  for (let [after, more] = [pair, true]; more; ) {
    const page = await store.scan(pair, after, caller, 500)
    const keys = page.entries.map(({ key }) => key).filter(key => key !== kept)
    if (keys.length > 0)
      await store.commit(
        keys.map(key => ({ op: 'delete', keyspace, key })),
        caller,
      )
    ;[after, more] = [page.entries.at(-1)?.key ?? after, page.more]
  }
}
