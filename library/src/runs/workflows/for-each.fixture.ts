/** Inboxes that a bulk change moves forward in their index, so that a second call shows in their state. */
import { type Application, actor, each, range } from '../../index.ts'

export const Inbox = actor({
  type: 'inboxes',
  state: () => ({ room: '', unread: 0, tags: [] as string[], isBroken: false }),
  index: { room: ['room', 'unread'], tags: each('tags') },
  on: {
    set: (inbox, fields: Partial<typeof inbox>) => void Object.assign(inbox, fields),
    bump(inbox) {
      if (inbox.isBroken) throw new Error('broken')
      inbox.unread += 1
    },
    drop: (_inbox, _args, { deleteActor }) => deleteActor(),
  },
})

export const lobby = range({ prefix: ['lobby'] })
export const keysOf = (count: number): string[] => Array.from({ length: count }, (_, n) => `u${1_000 + n}`)

export async function fill(
  app: Pick<Application, 'transaction'>,
  keys: readonly string[],
  fields: object = {},
): Promise<void> {
  await app.transaction(tx =>
    Promise.all(keys.map(key => tx.get(Inbox, key).set({ room: 'lobby', ...fields }))),
  )
}

/** In the order of the keys. */
export async function unreadOf(app: Pick<Application, 'list'>): Promise<number[]> {
  return (await app.list(Inbox, '')).map(({ state }) => state.unread)
}
