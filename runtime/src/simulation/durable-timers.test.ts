/** Durable timers of applications when their node dies. The rule is the same as in production (KN37, SF7). */
import { expect, test } from 'vitest'
import { address, nodeId } from '../address.ts'
import { defineActor } from '../compat/define-actor.ts'
import type { Answer } from '../kernel/ports.ts'
import { Simulation } from './simulation.ts'

const Hold = defineActor({
  type: 'hold',
  durable: true,
  state: () => ({ until: 0 }),
  on: {
    hold(state, { ms }: { ms: number }, context) {
      state.until = context.now.wallMs + ms
      context.timer('expire', ms)
    },
    pay(state, _args, context) {
      if (state.until !== 0 && context.now.wallMs > state.until + 1)
        throw new Error('an expired hold was paid')
      return state.until !== 0
    },
  },
  timers: {
    expire(state) {
      state.until = 0
    },
  },
})
const seat = address(nodeId('n1'), 'hold', 'seat')

/** The seat's answer. The node must be up. */
function ask(sim: Simulation, type: string, args: unknown = {}): unknown {
  const answers: Answer[] = []
  sim.ask('n1', seat, { type, args }, 1_000, answer => answers.push(answer))
  sim.run(() => answers.length > 0)
  return answers[0]?.outcome === 'answered' ? answers[0].result : answers[0]
}

test.each(Array.from({ length: 20 }, (_, seed) => seed))(
  '[SF7] a hold that expired while its node was down cannot be paid: seed %i',
  seed => {
    const sim = new Simulation({ seed, nodes: ['n1'] })
    sim.place('n1', { type: Hold.actor, name: 'seat' })
    const isUp = () => sim.status('n1') === 'running'
    sim.run(isUp)
    ask(sim, 'hold', { ms: 100 })
    sim.run(sim.now + sim.random.between(1, 99))
    expect(ask(sim, 'pay')).toEqual({ ok: true, value: true })
    sim.crash('n1')
    sim.run(sim.now + sim.random.between(100, 1_000))
    sim.restart('n1')
    sim.run(isUp)
    expect(ask(sim, 'pay')).toEqual({ ok: true, value: false })
  },
)

test.each(Array.from({ length: 20 }, (_, seed) => seed))(
  '[KN38] a hold that expired while its process was paused cannot be paid: seed %i',
  seed => {
    const sim = new Simulation({ seed, nodes: ['n1'] })
    sim.place('n1', { type: Hold.actor, name: 'seat' })
    sim.run(() => sim.status('n1') === 'running')
    ask(sim, 'hold', { ms: 100 })
    sim.pause('n1', sim.random.between(110, 1_000))
    expect(ask(sim, 'pay')).toEqual({ ok: true, value: false })
  },
)
