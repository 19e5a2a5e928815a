/** Tickets that release their agents, peers that exchange numbered messages, and clocks that send on a schedule. */
import { z } from 'zod'
import type { Process } from '../../hosts/simulation/process.ts'
import { actor, type Context } from '../../index.ts'
import { messageAgeMetric } from './message-ages.ts'

/** The keys of the receivers whose methods throw. */
export const broken = new Set<string>()

export const Agent = actor({
  type: 'agents',
  state: () => ({ released: [] as string[], at: new Date(0) }),
  schema: {
    args: {
      release: z.object({ ticket: z.string().transform(text => `#${text}`), at: z.date().optional() }),
    },
  },
  on: {
    release(agent, { ticket, at = agent.at }, { key }) {
      if (broken.has(key)) throw new Error('it is broken')
      agent.released.push(ticket)
      agent.at = at
    },
  },
})

export const Ticket = actor({
  type: 'tickets',
  state: () => ({ isClosed: false }),
  timers: { expire: (_ticket, { key, send }): void => send(Agent, 'timer').release({ ticket: key }) },
  on: {
    close(ticket, agents: readonly string[], { key, send }) {
      ticket.isClosed = true
      for (const agent of agents) send(Agent, agent).release({ ticket: key })
    },
    run: (_ticket, body: (context: Context<'expire'>) => void, context) => body(context),
  },
})

interface PeerState {
  /** By peer: the number of the latest message. */
  sent: Record<string, number>
  received: Record<string, number>
  disorder: string[]
  route: string[]
}

interface Hop {
  readonly from: string
  readonly number: number
  readonly route: readonly string[]
}

function forward(peer: PeerState, [to, ...route]: readonly string[], { key, send }: Context<'later'>): void {
  if (to === undefined) return
  if (to === 'gone') send(Gone, to).update({ from: key })
  else {
    peer.sent[to] = (peer.sent[to] ?? 0) + 1
    send(Peer, to).receive({ from: key, number: peer.sent[to], route })
  }
}

/** It is never created, so its messages are discarded. */
export const Gone = actor({ type: 'gone', state: () => ({ from: '' }) })

export const Peer = actor({
  type: 'peers',
  state: (): PeerState => ({ sent: {}, received: {}, disorder: [], route: [] }),
  timers: { later: (peer, context): void => forward(peer, peer.route, context) },
  on: {
    start(
      peer,
      { route, count = 1, timerMs }: { route: string[]; count?: number; timerMs?: number | undefined },
      context,
    ): void {
      for (let n = 0; n < count; n++) forward(peer, route, context)
      if (timerMs === undefined) return
      peer.route = route
      context.timer('later', timerMs)
    },
    receive(peer, { from, number, route }: Hop, context): void {
      if (number !== (peer.received[from] ?? 0) + 1) peer.disorder.push(`${from} ${number}`)
      peer.received[from] = number
      forward(peer, route, context)
      if (broken.has(context.key)) throw new Error('it is broken')
    },
  },
})

/** The model: each peer has received what the others have sent to it, once and in order. Returns the differences. */
export function differences(peers: readonly { readonly key: string; readonly state: PeerState }[]): string[] {
  const sent = peers.flatMap(({ key, state }) =>
    Object.entries(state.sent).map(([to, n]) => `${key} ${to} ${n}`),
  )
  const received = peers.flatMap(({ key, state }) =>
    Object.entries(state.received).map(([from, n]) => `${from} ${key} ${n}`),
  )
  return [
    ...peers.flatMap(({ state }) => state.disorder),
    ...sent.filter(one => !received.includes(one)).map(one => `sent ${one}`),
    ...received.filter(one => !sent.includes(one)).map(one => `received ${one}`),
  ]
}

export interface Ticking {
  readonly to: string
  /** The messages of consecutive ticks. */
  readonly counts: readonly number[]
  readonly replyTo?: string
}

export const Clock = actor({
  type: 'clocks',
  state: () => ({ ticking: null as Ticking | null, ticks: 0, ticksAtEnd: 0, received: 0, receivedOpen: 0 }),
  timers: {
    tick(clock, { send }): void {
      const { to, counts, replyTo } = clock.ticking as Ticking
      const count = counts[clock.ticks++ % counts.length] as number
      for (let n = 0; n < count; n++) send(Clock, to).receive(replyTo)
    },
    end(clock) {
      clock.ticksAtEnd = clock.ticks
    },
  },
  on: {
    start(clock, ticking: Ticking, { timer, now }) {
      clock.ticking = ticking
      timer('tick', { cron: '* * * * *', timeZone: 'UTC', missed: 'all' })
      timer('end', { at: now() + 18 * 60_000 })
    },
    receive(clock, replyTo: string | undefined, { send }): void {
      clock.received += 1
      if (replyTo !== undefined) send(Clock, replyTo).receive(undefined)
    },
    placeBids(_, to: string, { send }): void {
      for (let n = 0; n < 60; n++) send(Clock, to).bid()
    },
    bid(clock) {
      if (clock.ticksAtEnd === 0) clock.receivedOpen += 1
    },
  },
})

export const ages = (processes: readonly Process[]) =>
  processes.flatMap(({ application }) => messageAgeMetric(application?.wiring.groups.all ?? []).samples)
