/** One actor type in two releases. The second renames a field, turns an array into a collection, and adds a unique index. */

import { shownValue } from '@synod/runtime/protocol'
import { z } from 'zod'
import type { Application } from '../../application/application.ts'
import { actor, collection, counter, unique } from '../../index.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import type { TreeRow } from '../model/actors/row.ts'

/** These are functions, because a module for `--module` must export only one definition of the type. */
export function oldUser() {
  return actor({
    type: 'users',
    state: () => ({ mail: '', age: 0, notes: [] as unknown[], visits: counter(0) }),
    on: {
      set: (user, fields: object) => void Object.assign(user, fields),
      visit: user => void user.visits.add(1),
    },
  })
}

export function userWith(changes: object): typeof User {
  return actor({ ...User.definition, ...changes } as never) as unknown as typeof User
}

export const User = actor({
  type: 'users',
  version: 2,
  state: () => ({ email: '', age: 0, notes: collection<string>(), visits: counter(0) }),
  migrations: {
    2: {
      from: ['mail'],
      to: ['email'],
      run: ({ mail }: { mail: string }) => {
        if (mail === 'unmigratable') throw new Error('the address is unknown')
        return { email: mail }
      },
    },
  },
  schema: { state: z.object({ email: z.string(), age: z.number().min(0) }), entries: { notes: z.string() } },
  index: {
    email: unique(({ email }) => email.toLowerCase() || undefined),
    decade: ({ age }) => 10 / (age - 200),
  },
  on: {
    set: (user, fields: object) => void Object.assign(user, fields),
    note: (user, text: unknown) => void user.notes.append(text as string),
    clear: user => user.notes.clear(),
    remove: (_user, _args, { deleteActor }) => deleteActor(),
  },
})

/** The age for which the index `decade` fails. */
export const unindexableAge = 200

type Writer = Pick<Application, 'transaction'>

export async function insert(
  app: Writer,
  type: object,
  states: Readonly<Record<string, object>>,
): Promise<void> {
  const all = Object.entries(states)
  for (let from = 0; from < all.length; from += 400) {
    const some = all.slice(from, from + 400)
    await app.transaction(tx =>
      Promise.all(some.map(([key, state]) => tx.get(type as typeof User, key).set(state))),
    )
  }
}

/** Each has its key as its address. */
export function oldStates(keys: readonly string[]): Record<string, object> {
  return Object.fromEntries(keys.map(key => [key, { mail: key }]))
}

export async function storedRow(
  { wiring: { calls, store } }: Application,
  key: string,
  type = 'users',
): Promise<TreeRow | null> {
  const [found] = await calls.unrecorded(caller => store.read([{ keyspace, key: rowKey(type, key) }], caller))
  return shownValue(found?.value) as unknown as TreeRow | null
}

/** Every row with its version. */
export async function dump({ wiring: { calls, store } }: Application): Promise<unknown> {
  return (await calls.unrecorded(caller => store.scan('', undefined, caller))).entries
}
