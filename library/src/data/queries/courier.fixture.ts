/** Couriers, who are found by the zone in which they are free. */
import { actor } from '../model/actors/definition.ts'

export const Courier = actor({
  type: 'couriers',
  state: () => ({ isFree: false, zone: '', order: '' }),
  index: {
    free: courier => (courier.isFree ? courier.zone : undefined),
    order: courier => courier.order || undefined,
  },
  timers: {
    stop(courier) {
      courier.isFree = false
    },
  },
  on: {
    /** A call without an answer may take effect later. Then it must not free somebody who has an order. */
    start(courier, { zone }: { zone: string }) {
      if (courier.order === '') Object.assign(courier, { isFree: true, zone })
    },
    finish(courier, { order }: { order: string }) {
      if (courier.order === order) Object.assign(courier, { isFree: true, order: '' })
    },
    assign(courier, { order }: { order: string }) {
      if (!courier.isFree) throw new Error(`busy with ${courier.order}`)
      Object.assign(courier, { isFree: false, order })
    },
    stopIn(_courier, { ms }: { ms: number }, { timer }) {
      timer('stop', ms)
    },
    look: courier => courier,
  },
})
