import type { App } from '../../application/application.ts'
import { actor } from '../model/actors/definition.ts'
import type { EntriesOptions } from '../model/reads.ts'
import { collection } from './model/collection.ts'

export const Chat = actor({
  type: 'chats',
  state: () => ({ topic: '', log: collection<unknown>() }),
  index: { size: chat => chat.log },
  timers: {
    remind: chat => void chat.log.append('reminder'),
    broken(chat) {
      chat.log.append('broken')
      throw new Error('broken timer')
    },
  },
  on: {
    post: (chat, entry: unknown) => chat.log.append(entry),
    postAll(chat, entries: readonly unknown[]) {
      for (const entry of entries) chat.log.append(entry)
    },
    fail(chat) {
      chat.log.append('failed')
      chat.log.clear()
      chat.log.append('failed')
      throw new Error('failed')
    },
    arm: (_chat, name: 'remind' | 'broken', { timer }) => timer(name, 100),
    repair: (_chat, _args, { cancelTimer }) => cancelTimer('broken'),
    show: chat => chat,
    clear: chat => chat.log.clear(),
    remove: (_chat, _args, { deleteActor }) => deleteActor(),
  },
})

export const numbers = (length: number, from = 0): number[] => Array.from({ length }, (_, at) => from + at)

export async function fill(app: App, key: string, length: number): Promise<void> {
  for (let from = 0; from < length; from += 900) {
    await app.get(Chat, key).postAll(numbers(Math.min(900, length - from), from))
  }
}

export async function readAll(app: App, key: string, options: EntriesOptions = {}): Promise<unknown[]> {
  const values: unknown[] = []
  let { after } = options
  do {
    const page = await app.entries(Chat, key, 'log', { limit: 1_000, ...options, after })
    values.push(...page.entries.map(({ value }) => value))
    after = page.next
  } while (after !== undefined)
  return values
}
