/** Instantiates `defineActor` and `replicated`, which every release has. */
import { type ReplicaClient, replicated } from '@synod/actors'
import { defineActor, type System } from '@synod/runtime'

declare const system: System

const Tally = defineActor({
  type: 'tally',
  state: name => ({ name, count: 0 }),
  on: {
    add: (state, { amount }: { amount: number }) => state.count + amount,
    name: state => state.name,
  },
})
export const ref = system.actor(Tally, 'a')
export const ask = ref.ask<'add'>
export const tell = ref.tell<'add'>
export const answer = ref.ask('name')

const register = replicated(
  {
    commands: { write: (_store, { text }: { text: string }) => text.length },
    queries: { read: () => ({ text: '' }) },
  },
  { name: 'register', replicas: [] },
)
declare const client: ReplicaClient<typeof register.definition>
export const command = client.command<'write'>
export const query = client.query<'read'>
