/** The keys of memberships and posts start with their user, so that `app.erase(user)` finds them and their files. */
import { actor, range, rateLimit, type StoredFile, workflow } from 'synod'

/** Key: a random ID, which is also the invitation. */
export const Room = actor({ type: 'rooms', state: () => ({ name: '' }) })

/** Key: `user/room`. */
export const Member = actor({ type: 'members', state: () => ({ room: '', name: '' }) })

/** Key: `author/id`. */
export const Post = actor({
  type: 'posts',
  state: () => ({ room: '', author: '', name: '', text: '', at: 0, files: [] as StoredFile[] }),
  index: { room: ['room', 'at'], author: ['author', 'at'] },
  search: { text: { fields: { text: 1 }, filters: ['room'] } },
})

/** Key: the user. It names their latest purge, so that a page finds its progress after a reload. */
export const Account = actor({
  type: 'accounts',
  state: () => ({ purge: '' }),
  on: { setPurge: (account, key: string) => void Object.assign(account, { purge: key }) },
})

export const Posting = rateLimit({ name: 'posting', count: 10, perMs: 30_000 })
export const Uploading = rateLimit({ name: 'uploading', count: 20, perMs: 600_000 })

/** Deleting a post deletes its files. */
export const Purge = workflow({
  type: 'purges',
  run: (ctx, { author }: { author: string }) =>
    ctx.forEach('posts', Post, 'author', range({ prefix: [author] }), post => post.delete()),
})

export const actors = [Room, Member, Post, Account, Posting, Uploading]
