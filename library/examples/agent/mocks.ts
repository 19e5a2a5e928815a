/** A mock model and mock tools. They follow a fixed script, and contact no service. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Message, Model, Reply, Tools } from './agent.ts'

function scriptedReply(messages: readonly Message[]): Reply {
  const input = messages.at(-1)?.text ?? ''
  switch (messages.filter(({ role }) => role === 'assistant').length) {
    case 0:
      return { text: 'I am a mock model, and will search first.', calls: [{ tool: 'search', input }] }
    case 1:
      return { text: 'May I mail the result?', calls: [{ tool: 'sendMail', input }] }
    default:
      return { text: `The mail was ${input}.`, calls: [] }
  }
}

/** It pauses for `tokenMs` after each word. */
export function mockModel(tokenMs: number): Model {
  return async (messages, { signal, onToken }) => {
    const reply = scriptedReply(messages)
    for (const token of reply.text.split(/(?= )/)) {
      await onToken(token)
      await sleep(tokenMs, undefined, { signal })
    }
    return reply
  }
}

/** `onMail` is called for every attempt to send a mail. */
export function mockTools(onMail: (key: string, text: string) => void): Tools {
  return {
    search: async query => `a mock result for ${query}`,
    async sendMail(text, { idempotencyKey }) {
      onMail(idempotencyKey, text)
      return 'sent'
    },
  }
}
