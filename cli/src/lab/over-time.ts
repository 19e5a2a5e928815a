/**
 * The same 100 purchases under each protocol, in virtual time, while one machine is away: for how long is something
 * held back?
 */
import { type ActorType, type AnyActorType, address, type Placement } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { stepOf } from './lesson.ts'
import { customer, machines, placeOn } from './purchase.ts'

const purchases = 100
const everyMs = 400
const awayMs = 20_000
const endMs = purchases * everyMs + 10_000
/** Of this purchase, the stock has just put its goods aside when the trouble begins. */
const hit = 25

/** `shop`: it is dead. `stock`: nothing reaches it. */
export type Away = 'shop' | 'stock'

export interface Purchase {
  readonly atMs: number
  /** From the first machine that puts something aside to the last one that is done. Undefined: nobody did. */
  readonly heldMs: number | undefined
  readonly outcome: 'paid' | 'cancelled' | 'half paid' | 'not begun'
}

export interface Trial {
  readonly fromMs: number
  readonly toMs: number
  readonly purchases: readonly Purchase[]
}

interface Watched {
  fromMs?: number
  untilMs?: number
  readonly steps: Map<string, unknown>
}

export function overTime(type: AnyActorType, away: Away): Trial {
  const sim = new Simulation({ seed: 1, nodes: [...machines, customer] })
  const seen: Watched[] = Array.from({ length: purchases }, () => ({ steps: new Map() }))
  for (const node of machines) {
    for (const [at, one] of seen.entries()) {
      sim.place(
        node,
        watched(placeOn(node, type, String(at)), step => see(one, node, step, sim.now)),
      )
    }
  }
  sim.place(customer, { type: customers(type), name: 'all' })
  sim.run(() => seen[hit]?.steps.get('stock') === 'ready')
  const fromMs = sim.now
  const others = machines.filter(node => node !== 'stock')
  if (away === 'shop') sim.crash('shop')
  else for (const other of others) sim.cut(other, 'stock')
  sim.run(fromMs + awayMs)
  if (away === 'shop') sim.restart('shop')
  else for (const other of others) sim.mend(other, 'stock')
  sim.run(endMs)
  return {
    fromMs,
    toMs: fromMs + awayMs,
    purchases: seen.map(({ fromMs: from, untilMs = endMs, steps }, at) => ({
      atMs: at * everyMs,
      heldMs: from === undefined ? undefined : untilMs - from,
      outcome: outcomeOf(new Set(steps.values())),
    })),
  }
}

function see(one: Watched, node: string, step: unknown, nowMs: number): void {
  one.steps.set(node, step)
  const held = [...one.steps.values()].some(other => other === 'ready' || other === 'sure')
  if (held) {
    one.fromMs ??= nowMs
    delete one.untilMs
  } else if (one.fromMs !== undefined) one.untilMs ??= nowMs
}

function outcomeOf(steps: ReadonlySet<unknown>): Purchase['outcome'] {
  if (steps.has('paid')) return steps.has('cancelled') ? 'half paid' : 'paid'
  return steps.has('cancelled') ? 'cancelled' : 'not begun'
}

/** Tells the step after each event. */
function watched({ type, ...placement }: Placement, tell: (step: unknown) => void): Placement {
  const receive: AnyActorType['receive'] = (state, event, out) => {
    type.receive(state, event, out)
    tell(stepOf(type, state))
  }
  return { ...placement, type: { ...type, receive } }
}

/** They buy one after the other, whatever happens. */
function customers(protocol: AnyActorType): ActorType<null, never, unknown> {
  return {
    type: 'customers',
    start(_start, _rows, out) {
      for (let at = 0; at < purchases; at++) out.setTimer(String(at), at * everyMs + 1)
      return null
    },
    receive(_state, event, out) {
      if (event.kind === 'timer') out.send(address(machines[0], protocol.type, event.name), { type: 'buy' })
    },
    describe: () => null,
  }
}
