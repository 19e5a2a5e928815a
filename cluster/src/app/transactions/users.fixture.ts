/** One actor type in two deployments: with a unique index, and without. */
import { actor, unique } from '../index.ts'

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
