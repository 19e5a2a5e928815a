/** Chat rooms with recent messages, and visitors whose presence expires after their page closes. */
import { actor } from 'synod'
import { z } from 'zod'

const maxMessages = 50
/** Pages send a heartbeat every ten seconds. */
const awayMs = 30_000

const Message = z.object({ by: z.string().min(1).max(40), text: z.string().min(1).max(1_000) })
type Message = z.infer<typeof Message>

/** Key: its name. */
export const Room = actor({
  type: 'rooms',
  state: () => ({ messages: [] as Message[] }),
  schema: { args: { say: Message } },
  on: {
    say(room, message: Message) {
      room.messages.push(message)
      if (room.messages.length > maxMessages) room.messages.shift()
    },
  },
})

/** Key: `room/name`. */
export const Visitor = actor({
  type: 'visitors',
  state: () => ({ isHere: false }),
  timers: {
    leave: (_visitor, { deleteActor }) => deleteActor(),
  },
  on: {
    stay(visitor, _, { timer }) {
      visitor.isHere = true
      timer('leave', awayMs)
    },
  },
})
