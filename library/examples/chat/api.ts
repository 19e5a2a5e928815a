/** Everything that a browser can read or change, except files. The page imports only the types of this file. */
import {
  type Database,
  FileRejected,
  mutation,
  PublicError,
  query,
  range,
  room,
  type Transaction,
} from 'synod'
import { z } from 'zod'
import { Account, Member, Post, Posting, Purge, Room } from './actors.ts'
import type { Caller } from './auth.ts'

const maxRooms = 100

// The page shows the messages of these schemas to its users.
const RoomId = z.uuid('This link is incomplete.')
const Name = z.string('Enter a name of up to 40 characters.').trim().min(1).max(40)
const NewPost = z
  .object({
    room: RoomId,
    text: z.string('Write at most 2,000 characters.').trim().max(2_000),
    files: z.array(z.string().max(200), 'Attach at most 4 files.').max(4),
  })
  .refine(({ text, files }) => text !== '' || files.length > 0, 'Write a message, or attach a file.')

/** In a query or a room, this also ends the access of a user who leaves. */
async function requireMember(db: Pick<Database, 'exists'>, user: string, id: string): Promise<void> {
  if (!(await db.exists(Member, `${user}/${id}`))) throw new PublicError('You are not in this room.')
}

async function roomsOf(db: Pick<Database, 'list'>, user: string): Promise<{ room: string; name: string }[]> {
  return (await db.list(Member, `${user}/`, { limit: maxRooms })).map(({ state }) => state)
}

async function enter(tx: Transaction, user: string, id: string): Promise<string> {
  const [found, rooms] = await Promise.all([tx.get(Room, id).get(), roomsOf(tx, user)])
  if (found === undefined) throw new PublicError('This room does not exist.')
  if (rooms.some(one => one.room === id)) return id
  if (rooms.length >= maxRooms) throw new PublicError(`You are in ${maxRooms} rooms. Leave one first.`)
  await tx.get(Member, `${user}/${id}`).create({ room: id, name: found.name })
  return id
}

export const api = {
  rooms: query({ run: (db, { user }) => roomsOf(db, user) }),
  posts: query({
    args: z.object({ room: RoomId, limit: z.int().min(1).max(1_000) }),
    async run(db, { user }, { room, limit }) {
      await requireMember(db, user, room)
      return db.find(Post, 'room', range({ prefix: [room] }), { limit, reverse: true })
    },
  }),
  search: query({
    args: z.object({ text: z.string().max(100), offset: z.int().min(0).max(980) }),
    async run(db, { user }, { text, offset }) {
      const where = { room: (await roomsOf(db, user)).map(one => one.room) }
      const hits = await db.search(Post, 'text', '', text, { where, offset, limit: 20 })
      return { hits, total: hits.total }
    },
  }),
  presence: room({
    args: RoomId,
    state: z.object({ isTyping: z.boolean() }),
    async run(db, { user, name }: Caller, id) {
      await requireMember(db, user, id)
      return { key: id, profile: { user, name } }
    },
  }),
  create: mutation({
    limit: Posting,
    args: Name,
    async run(tx, { user }, name) {
      const id = crypto.randomUUID()
      await tx.get(Room, id).create({ name })
      return enter(tx, user, id)
    },
  }),
  enter: mutation({ args: RoomId, run: (tx, { user }, id) => enter(tx, user, id) }),
  leave: mutation({ args: RoomId, run: (tx, { user }, id) => tx.get(Member, `${user}/${id}`).delete() }),
  post: mutation({
    limit: Posting,
    args: NewPost,
    async run(tx, { user, name }: Caller, { room, text, files: ids }) {
      await requireMember(tx, user, room)
      const key = `${user}/${crypto.randomUUID()}`
      const files = await Promise.all([...new Set(ids)].map(id => tx.attach(Post, key, id))).catch(error => {
        throw error instanceof FileRejected ? new PublicError('Choose the files again.') : error
      })
      await tx.get(Post, key).create({ room, author: user, name, text, at: Date.now(), files })
    },
  }),
  purge: mutation({
    limit: Posting,
    async run(tx, { user }) {
      const key = await tx.start(Purge, { author: user }, { key: `${user}/${crypto.randomUUID()}` })
      await tx.get(Account, user).setPurge(key)
    },
  }),
  purgeStatus: query({
    async run(db, { user }) {
      const { purge } = (await db.read(Account, user)).state
      return purge === '' ? undefined : db.runStatus(Purge, purge)
    },
  }),
}
