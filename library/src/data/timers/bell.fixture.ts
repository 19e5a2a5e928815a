/** An actor with a timer and an index, for the tests of applications over several groups. */
import { actor } from '../model/actors/definition.ts'

export const Bell = actor({
  type: 'bells',
  state: () => ({ changes: 0, rung: 0, isTaken: false }),
  index: { free: bell => !bell.isTaken },
  timers: {
    ring(bell) {
      bell.changes += 1
      bell.rung += 1
    },
  },
  on: {
    arm(bell, ms: number, { timer }) {
      bell.changes += 1
      timer('ring', ms)
    },
    take(bell) {
      bell.changes += 1
      bell.isTaken = true
    },
  },
})
