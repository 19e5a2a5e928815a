/** An order of a packet and a courier, paid from outside. Everything is given, or nothing. */
import { setTimeout as sleep } from 'node:timers/promises'
import { actor } from '../../data/model/actors/definition.ts'
import { saga } from '../journal/definition.ts'
import { Impossible } from '../journal/errors.ts'

export class Taken extends Error {}

/** A packet or a courier: held for an order, and given to it in the end. */
const thing = (type: string) =>
  actor({
    type,
    state: () => ({ holder: '', owner: '' }),
    on: {
      look: thing => thing,
      hold(thing, { by }: { by: string }) {
        if (thing.holder !== '' || thing.owner !== '') throw new Taken(`${type}: somebody has it`)
        thing.holder = by
      },
      release(thing, { by }: { by: string }) {
        if (thing.holder !== by) throw new Error(`${type}: ${by} does not hold it`)
        thing.holder = ''
      },
      give(thing, { to }: { to: string }) {
        if (thing.holder !== to) throw new Taken(`${type}: not held for ${to}`)
        Object.assign(thing, { holder: '', owner: to })
      },
    },
  })

export const Packet = thing('packets')
export const Courier = thing('couriers')

/** Takes money once for each key, and may lose a request or an answer. */
export class Bank {
  /** Key → the amount that is taken. */
  readonly taken = new Map<string, number>()
  readonly refused = new Set<string>()

  async charge(amount: number, key: string): Promise<string> {
    await this.#fail()
    if (this.refused.has(key) || (!this.taken.has(key) && Math.random() < 0.2)) {
      this.refused.add(key)
      throw new Impossible('the card is empty')
    }
    if (!this.taken.has(key)) this.taken.set(key, amount)
    await this.#fail()
    return key
  }

  async refund(charge: string): Promise<void> {
    await this.#fail()
    if (!this.taken.has(charge)) throw new Error(`nothing was taken for ${charge}`)
    this.taken.set(charge, 0)
    await this.#fail()
  }

  /** What was charged and not given back. A key ends with its first space. */
  paid(): readonly string[] {
    const paid = [...this.taken].filter(([, amount]) => amount > 0)
    return paid.map(([key]) => key.replace(/ .*/, '')).sort()
  }

  async #fail(): Promise<void> {
    await sleep(Math.random() < 0.1 ? 40_000 * Math.random() : 100 * Math.random())
    if (Math.random() < 0.1) throw new Error('the connection is lost')
  }
}

interface Order {
  packet: string
  courier: string
}

/** `keyOf`: the key that the bank gets. */
export function placingWith(bank: () => Bank, keyOf: (key: string) => string) {
  return saga({
    type: 'placings',
    steps: {
      hold: {
        change: (tx, { packet }: Pick<Order, 'packet'>, by) => tx.get(Packet, packet).hold({ by }),
        undo: {
          change: (tx, { packet }: Pick<Order, 'packet'>, by) => tx.get(Packet, packet).release({ by }),
        },
      },
      assign: {
        change: (tx, { courier }: Order, by) => tx.get(Courier, courier).hold({ by }),
        undo: { change: (tx, { courier }: Order, by) => tx.get(Courier, courier).release({ by }) },
      },
      charge: {
        call: ({ amount }: { amount: number }, key) => bank().charge(amount, keyOf(key)),
        undo: { call: ({ charge }: { charge: string }) => bank().refund(charge) },
      },
      place: {
        async change(tx, { packet, courier }: Order, to) {
          await tx.get(Packet, packet).give({ to })
          await tx.get(Courier, courier).give({ to })
          return 'placed'
        },
      },
    },
  })
}
