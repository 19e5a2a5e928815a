/** The types of messages that nodes send each other: a fault can name one. */
import { type MessageType, messageTypes } from '@synod/cli/edge'
import { z } from 'zod'
import { view } from '../views/view.ts'

export const messages = view({
  query: z.strictObject({}),
  async read(): Promise<Readonly<Record<string, MessageType>>> {
    return messageTypes
  },
})
