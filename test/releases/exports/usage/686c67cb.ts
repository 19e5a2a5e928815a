/** Instantiates the generic types that 0.3.0 added: collections, ordered indexes, timer names, `read` and signals. */

import type { Client, Transaction as ClientTransaction } from '@synod/cluster/client'
import {
  type Application,
  actor,
  type Collection,
  type CollectionOf,
  type Context,
  type Counter,
  collection,
  counter,
  type EntryOf,
  type Saga,
  saga,
  type Transaction,
} from 'synod'

declare const app: Application
declare const tx: Transaction
declare const context: Context
declare const client: Client
declare const clientTx: ClientTransaction

type Message = { text: string }
type State = { topic: string; visits: Counter; messages: Collection<Message> }
export const defineRoom = actor<
  State,
  { post(room: State, message: Message): number },
  'expire',
  { topic(room: { topic: string }): string }
>

const Room = actor({
  type: 'rooms',
  state: () => ({ topic: '', visits: counter(), messages: collection<Message>() }),
  on: {
    post: (room, message: Message) => room.messages.append(message),
    title: (room, suffix?: string) => room.topic + suffix,
    messages: room => room.messages,
    all: room => room,
  },
  index: { size: room => [room.topic, room.messages] as const },
})
export const ref = app.get(Room, 'a')
export const messages = collection<Message>()
export const read = app.read(Room, 'a')
export const entries = app.entries<typeof Room, 'messages'>
export const find = app.find<typeof Room, 'size'>
export declare const actorTypes: { field: CollectionOf<typeof Room>; entry: EntryOf<typeof Room, 'messages'> }

const Review = saga({
  type: 'reviews',
  steps: {
    due: { at: (args: { dueMs: number }) => args.dueMs },
    approval: { wait: 'approve', timeoutMs: 1, onTimeout: 'continue' },
    publish: {
      when: (args: { isPublic: boolean }) => args.isPublic,
      call: (_args: { approval: { by: string } | undefined }, _key, context) => context.attempt,
    },
  },
})
type Steps = typeof Review extends Saga<infer Of> ? Of : never
export const run = app.run<Steps>
export const runInMethod = context.run<Steps>
export const signal = tx.signal<Steps, 'approve'>
export const reschedule = tx.reschedule<Steps>

export const clientPut = client.put<Message>
export const clientTransactionPut = clientTx.put<Message>
export const clientTransactionGet = clientTx.get<Message>
export const clientGetJson = client.get('kv', 'a')
