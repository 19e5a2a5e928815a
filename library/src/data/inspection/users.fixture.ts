/** An actor type with every kind of index. */
import { actor, each, unique } from '../../index.ts'

export const User = actor({
  type: 'users',
  state: () => ({
    email: undefined as string | undefined,
    code: undefined as string | number | bigint | boolean | Date | undefined,
    team: '',
    note: '',
    joinedAt: new Date(0),
    tags: [] as string[],
  }),
  index: {
    email: unique(user => user.email),
    code: user => user.code,
    team: user => [user.team, user.joinedAt],
    tag: each(user => user.tags.map(tag => [tag, user.team])),
  },
})
