/** Timers that an actor restores from its rows, when its node dies or pauses. */
import { expect, test } from 'vitest'
import type { ActorType } from '../actor.ts'
import { address, nodeId } from '../address.ts'
import type { Answer } from '../kernel/ports.ts'
import { Simulation } from './simulation.ts'

type Message = { readonly type: 'hold'; readonly ms: number } | { readonly type: 'pay' }

/** Responds whether the seat is held. */
const hold: ActorType<{ isHeld: boolean }, Message, undefined> = {
  type: 'hold',
  start({ now }, rows, out) {
    const untilMs = rows.get('until') as number | undefined
    if (untilMs !== undefined) out.setTimer('expire', untilMs - now.wallMs)
    return { isHeld: untilMs !== undefined }
  },
  receive(state, event, out) {
    if (event.kind === 'timer') {
      state.isHeld = false
      out.erase('until')
    }
    if (event.kind !== 'request') return
    if (event.message.type === 'hold') {
      state.isHeld = true
      out.save('until', event.now.wallMs + event.message.ms)
      out.setTimer('expire', event.message.ms)
    }
    out.reply(event.request, state.isHeld)
  },
  describe: ({ isHeld }) => isHeld,
}
const seat = address(nodeId('n1'), 'hold', 'seat')

/** The seat's answer. The node must be up. */
function ask(sim: Simulation, message: Message): unknown {
  const answers: Answer[] = []
  sim.ask('n1', seat, message, 1_000, answer => answers.push(answer))
  sim.run(() => answers.length > 0)
  return answers[0]?.outcome === 'answered' ? answers[0].result : answers[0]
}

test.each(Array.from({ length: 20 }, (_, seed) => seed))(
  '[KN37] a hold that expired while its node was down cannot be paid: seed %i',
  seed => {
    const sim = new Simulation({ seed, nodes: ['n1'] })
    sim.place('n1', { type: hold, name: 'seat' })
    const isUp = () => sim.status('n1') === 'running'
    sim.run(isUp)
    ask(sim, { type: 'hold', ms: 100 })
    sim.run(sim.now + sim.random.between(1, 99))
    expect(ask(sim, { type: 'pay' })).toBe(true)
    sim.crash('n1')
    sim.run(sim.now + sim.random.between(100, 1_000))
    sim.restart('n1')
    sim.run(isUp)
    expect(ask(sim, { type: 'pay' })).toBe(false)
  },
)

test.each(Array.from({ length: 20 }, (_, seed) => seed))(
  '[KN38] a hold that expired while its process was paused cannot be paid: seed %i',
  seed => {
    const sim = new Simulation({ seed, nodes: ['n1'] })
    sim.place('n1', { type: hold, name: 'seat' })
    sim.run(() => sim.status('n1') === 'running')
    ask(sim, { type: 'hold', ms: 100 })
    sim.pause('n1', sim.random.between(110, 1_000))
    expect(ask(sim, { type: 'pay' })).toBe(false)
  },
)
