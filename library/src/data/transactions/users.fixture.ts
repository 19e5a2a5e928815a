/** One actor type in two deployments: with a unique index, and without. */
import { constraintId } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Application } from '../../application/application.ts'
import { actor, unique } from '../../index.ts'

const state = () => ({ email: '', name: '' })

export const User = actor({
  type: 'users',
  state,
  index: { email: unique(({ email }) => email || undefined) },
})

/** It is a function, because a module for `--module` must export only one definition of the type. */
export function userWithoutIndex() {
  return actor({ type: 'users', state })
}

/** Writes with a unique function that no other code has: it names the constraint, and never reads the record again. */
export async function writeByName(
  { wiring }: Application,
  key: string,
  state: Json,
  labels: readonly number[] = [],
): Promise<void> {
  const indexLabels = [constraintId('users', 'email'), ...labels]
  const put = { op: 'put', keyspace: 'app', key: `${key}/users`, value: { state }, indexLabels } as const
  await wiring.calls.unrecorded(caller => wiring.store.commitAlone([put], caller, false))
}
