/** An actor type with a feed, and a destination that follows the rules of the guide. */
import { isDeepStrictEqual } from 'node:util'
import type { App } from '../../application/application.ts'
import { counter } from '../model/actors/counter.ts'
import { type Actor, actor } from '../model/actors/definition.ts'
import { type Feed, type FeedChange, type FeedContext, feed } from './model/definition.ts'

export const Ticket = actor({
  type: 'tickets',
  state: () => ({ subject: '', votes: counter() }),
  timers: {
    expire(ticket) {
      ticket.subject = 'expired'
    },
  },
  on: {
    write(ticket, subject: string) {
      ticket.subject = subject
    },
    vote: ticket => ticket.votes.add(1),
    expireIn: (_, delayMs: number, { timer }) => timer('expire', delayMs),
    remove: (_, __, { deleteActor }) => deleteActor(),
  },
})

export interface TicketState {
  readonly subject: string
  readonly votes: number
}

/** PostgreSQL rejects this character in `jsonb`. */
export const poison = '\0'

export function rejectPoison(changes: readonly FeedChange<TicketState>[]): void {
  const subject = changes.find(({ state }) => state?.subject.includes(poison))?.state?.subject
  if (subject !== undefined) throw new Error(`invalid subject ${subject}`)
}

export class Destination<State = TicketState> {
  readonly rows = new Map<string, FeedChange<State>>()
  /** The keys of each call. */
  readonly calls: string[][] = []
  /** Runs before the changes are stored. */
  intercept: (changes: readonly FeedChange<State>[], context: FeedContext) => unknown = () => undefined
  readonly feed: Feed
  readonly #timeoutMs: number | undefined

  constructor(timeoutMs?: number) {
    this.#timeoutMs = timeoutMs
    this.feed = this.feedOf(Ticket)
  }

  feedOf(type: Actor): Feed {
    return feed({
      name: 'search',
      of: type,
      timeoutMs: this.#timeoutMs,
      run: async (given, context) => {
        const changes = given as FeedChange<State>[]
        this.calls.push(changes.map(({ key }) => key))
        await this.intercept(changes, context)
        this.store(changes)
      },
    })
  }

  store(changes: readonly FeedChange<State>[]): void {
    for (const change of changes)
      if (change.version > (this.rows.get(change.key)?.version ?? 0)) this.rows.set(change.key, change)
  }

  /** Without the deleted actors. */
  get states(): Record<string, State> {
    return Object.fromEntries([...this.rows].flatMap(([key, { state }]) => (state ? [[key, state]] : [])))
  }
}

export async function isCurrent({ feeds }: Pick<App, 'feeds'>, type = 'tickets'): Promise<boolean> {
  const all = await feeds.list()
  return isDeepStrictEqual(all, [{ name: 'search', type, isLoading: false, backlog: 0 }])
}

export async function writeTickets(
  app: Pick<App, 'transaction'>,
  keys: readonly string[],
  subject = 'new',
): Promise<void> {
  for (let at = 0; at < keys.length; at += 400)
    await app.transaction(tx =>
      Promise.all(keys.slice(at, at + 400).map(key => tx.get(Ticket, key).write(subject))),
    )
}
