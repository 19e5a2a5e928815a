/** A board whose guests can be banned, and pages that record what they see. */
import { z } from 'zod'
import type { RoomRef, RoomState } from '../../browser/room-types.ts'
import { PublicError, room } from '../../index.ts'
import { auction, type LiveCluster, Lot, sleep } from '../live.fixture.ts'

export const boards = {
  ...auction,
  /** A user is banned while the lot with that name has a price. Its category is the user's badge. */
  board: room({
    args: z.string(),
    state: z.object({ x: z.number(), text: z.string().optional(), padding: z.string().optional() }),
    event: z.union([z.number(), z.string()]),
    async run(db, { user }, id) {
      const { price, category } = (await db.read(Lot, user)).state
      if (price > 0) throw new PublicError('banned')
      return { key: id, profile: { user, badge: category } }
    },
  }),
  lobby: room({
    args: z.string(),
    state: z.object({ x: z.number() }),
    run: (_db, _caller, key) => ({ key, profile: null }),
  }),
}

export function enter<Args, State, Event, Profile>(
  ref: RoomRef<Args, State, Event, Profile>,
  args: NoInfer<Args>,
  state: NoInfer<State>,
) {
  const states: RoomState<State, Profile>[] = []
  const events: { event: Event; from: Profile; state: State }[] = []
  const joined = ref.join(args, {
    state,
    onEvent: (event, from) => events.push({ event, from: from.profile, state: from.state }),
  })
  joined.subscribe(next => states.push(next))
  return { ...joined, states, events }
}

/** Connects a user to a process, and joins a board. */
export function visit({ connect }: LiveCluster<typeof boards>, user: string, to = 0, id = 'b1') {
  const [client, network] = connect(to, { token: user })
  const page = enter(client.board, id, { x: 0 })
  const list = () =>
    page
      .state()
      .others.map(({ profile, state }) => `${profile.user}:${state.x}`)
      .sort()
  const isCurrent = () => !page.state().isLoading && !page.state().isStale && !page.state().error
  return { ...page, client, network, user, list, isCurrent }
}

/** In virtual time. */
export async function until(condition: () => unknown, withinMs = 1_000): Promise<void> {
  for (const dueMs = performance.now() + withinMs; !condition(); await sleep(10))
    if (performance.now() > dueMs) throw new Error(`not within ${withinMs} ms: ${condition}`)
}

/** Stops a process's requests to the leaders of rooms, as its death would. Returns the function that ends this. */
export function silence({ apps }: LiveCluster<typeof boards>, at: number): () => void {
  const { remote } = (apps[at] as (typeof apps)[0]).wiring
  const round = remote.round.bind(remote)
  remote.round = (group, query, options) =>
    query.type === 'rooms' ? Promise.resolve(undefined) : round(group, query, options)
  return () => {
    remote.round = round
  }
}

/** Holds the messages of a page in both directions. Returns the function that releases them. */
export function stall({ network }: { readonly network: { carry(): Promise<boolean> } }): () => void {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  network.carry = () => promise
  return () => resolve(true)
}
