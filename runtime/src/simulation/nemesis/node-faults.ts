/** Faults of nodes: death between two turns or at a point of one, pauses, slowness, wrong clocks. */
import type { NodeId } from '../../address.ts'
import { crashPoints } from '../crash-points.ts'
import type { Fault, Field } from './field.ts'

const hourMs = 3_600_000

export const nodeFaults = {
  crash: field => takeDown(field, node => field.sim.crash(node)),

  crashAtCommit: field =>
    takeDown(field, node => field.sim.crash(node, { at: field.random.pick(crashPoints) })),

  pause: field => {
    const node = field.take()
    if (node === undefined) return
    const ms = field.lasting()
    field.sim.pause(node, ms)
    field.later(ms, () => field.giveBack(node))
  },

  /** Like a badly kept clock. */
  skew: field => field.sim.setClock(field.node(), field.random.between(-10_000, 10_000)),

  /** Like a clock that somebody set, or that was moved by summer time. 25 hours are longer than answers are kept. */
  jump: field => field.sim.setClock(field.node(), field.random.pick([-25, -1, 1, 25]) * hourMs),

  /**
   * Like a clock after a machine was frozen, or without anything that keeps the time. Sometimes it never recovers.
   */
  still: field => {
    const node = field.node()
    field.sim.stopClock(node)
    if (field.random.chance(0.5)) field.later(field.lasting(), () => field.sim.startClock(node))
  },

  slowNode: field => {
    const node = field.node()
    field.sim.slowNode(node, field.random.between(1, 30))
    field.later(field.lasting(), () => field.sim.slowNode(node, 0))
  },
} satisfies Record<string, Fault>

/** Strikes a node, unless too many are out already, and restarts it later. */
export function takeDown(field: Field, strike: (node: NodeId) => void): void {
  const node = field.take()
  if (node === undefined) return
  strike(node)
  field.later(field.lasting(), () => {
    // A fault that waits for the next commit may never have struck.
    if (field.sim.status(node) !== 'down') field.sim.crash(node)
    field.sim.restart(node)
    field.giveBackWhenUp(node)
  })
}
