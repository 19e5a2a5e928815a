/** Packets and couriers, the wallets of customers, and the saga that makes an order of them. */
import { actor, Impossible, saga } from 'synod'

export const price = 12
/** An order that is not placed by then is undone. */
export const withinMs = 30_000

/** What the kitchen has cooked. Key: `dish/number`, for example `pizza/17`. */
export const Packet = actor({
  type: 'packets',
  alwaysStore: true,
  state: () => ({ dish: '', order: '', isPlaced: false }),
  index: { free: packet => (packet.dish !== '' && packet.order === '' ? packet.dish : undefined) },
  on: {
    look: packet => packet,
    cook(packet, { dish }: { dish: string }) {
      packet.dish = dish
    },
    reserve(packet, { order }: { order: string }) {
      packet.order = order
    },
    release(packet) {
      packet.order = ''
    },
    place(packet) {
      packet.isPlaced = true
    },
    eat: (_packet, _args, { deleteActor }) => deleteActor(),
  },
})

/** Key: the courier's name. */
export const Courier = actor({
  type: 'couriers',
  alwaysStore: true,
  state: () => ({ isHere: false, order: '', isPlaced: false, trips: 0 }),
  index: { free: courier => (courier.isHere && courier.order === '' ? true : undefined) },
  on: {
    look: courier => courier,
    come(courier) {
      courier.isHere = true
    },
    assign(courier, { order }: { order: string }) {
      courier.order = order
    },
    release(courier) {
      Object.assign(courier, { order: '', isPlaced: false })
    },
    go(courier) {
      courier.isPlaced = true
      courier.trips += 1
    },
  },
})

/** Money that the customer has here. The card pays the rest. Key: the customer's name. */
export const Wallet = actor({
  type: 'wallets',
  alwaysStore: true,
  state: () => ({ money: 0 }),
  on: {
    look: wallet => wallet,
    add(wallet, { amount }: { amount: number }) {
      wallet.money += amount
    },
    /** Returns how much of the amount was there. */
    take(wallet, { amount }: { amount: number }) {
      const taken = Math.min(wallet.money, amount)
      wallet.money -= taken
      return taken
    },
  },
})

type Status = '' | 'being placed' | 'placed' | 'delivered' | 'not placed'

/** Key: the number that the customer's page has given it. */
export const Order = actor({
  type: 'orders',
  alwaysStore: true,
  state: () => ({ customer: '', dish: '', status: '' as Status, packet: '', courier: '' }),
  on: {
    look: order => order,
    begin(order, { customer, dish }: Wish) {
      Object.assign(order, { customer, dish, status: 'being placed' })
    },
    end(order, { status }: { status: Status }) {
      order.status = status
    },
    place(order, { packet, courier }: { packet: string; courier: string }) {
      Object.assign(order, { status: 'placed', packet, courier })
    },
  },
})

export interface Wish {
  readonly customer: string
  readonly dish: string
}

/** The service that charges cards. It may fail, but takes nothing twice for the same key. */
export interface Payments {
  /** Returns undefined if the card is refused. */
  charge(customer: string, amount: number, key: string): Promise<string | undefined>
  refund(charge: string): Promise<void>
}

/** An order has a packet, a courier and its price, or none of them. */
export function placingWith(payments: Payments) {
  return saga({
    type: 'placings',
    steps: {
      packet: {
        async change(tx, { customer, dish }: Wish, order) {
          const packet = await tx.take(Packet, 'free', dish)
          if (packet === undefined) throw new Error(`no ${dish} is left`)
          await packet.reserve({ order })
          await tx.get(Order, order).begin({ customer, dish })
          return packet.key
        },
        undo: {
          async change(tx, { packet }: { packet: string }, order) {
            await tx.get(Packet, packet).release()
            await tx.get(Order, order).end({ status: 'not placed' })
          },
        },
      },
      courier: {
        async change(tx, _, order) {
          const courier = await tx.take(Courier, 'free', true)
          if (courier === undefined) throw new Error('no courier is free')
          await courier.assign({ order })
          return courier.key
        },
        undo: { change: (tx, { courier }: { courier: string }) => tx.get(Courier, courier).release() },
      },
      wallet: {
        change: (tx, { customer }: Wish) => tx.get(Wallet, customer).take({ amount: price }),
        undo: {
          change: (tx, { customer, wallet }: Wish & { wallet: number }) =>
            tx.get(Wallet, customer).add({ amount: wallet }),
        },
      },
      card: {
        async call({ customer, wallet }: Wish & { wallet: number }, key) {
          if (wallet === price) return ''
          const charge = await payments.charge(customer, price - wallet, key)
          if (charge === undefined) throw new Impossible('the card was refused')
          return charge
        },
        undo: {
          call: async ({ card }: { card: string }) => (card === '' ? undefined : payments.refund(card)),
        },
      },
      place: {
        async change(tx, { packet, courier }: { packet: string; courier: string }, order) {
          await tx.get(Packet, packet).place()
          await tx.get(Courier, courier).go()
          await tx.get(Order, order).place({ packet, courier })
        },
      },
    },
  })
}

export const actors = [Packet, Courier, Wallet, Order]
