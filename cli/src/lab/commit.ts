/** All or none: a purchase changes three machines. */
import { paxosDecides, threePhase, twoPhase } from '@synod/actors/lab'
import { type AnyActorType, assert } from '@synod/runtime/protocol'
import type { SearchModel, World } from '@synod/runtime/search'
import {
  actorOn,
  calm,
  crashStop,
  customerNamed,
  delays,
  type Lesson,
  type Phase,
  stepOn,
  type Trouble,
} from './lesson.ts'
import { overTime } from './over-time.ts'
import { customer, machines, placeOn } from './purchase.ts'

/** How it has ended on some machine, also on one that is gone. */
interface Endings {
  readonly paid: boolean
  readonly cancelled: boolean
}

const halfPaid = 'partial commit'

const ends: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  shop: { asking: 'is waiting', sure: 'pre-committed', paid: 'made the sale', cancelled: 'has no order' },
  stock: {
    ready: 'holds the goods',
    sure: 'holds the goods',
    paid: 'shipped the goods',
    cancelled: 'keeps the goods',
  },
  bank: {
    ready: 'holds the money',
    sure: 'holds the money',
    paid: 'took the money',
    cancelled: 'took no money',
  },
}
const phases: Readonly<Record<string, Phase>> = {
  ready: 'held',
  sure: 'held',
  paid: 'done',
  cancelled: 'undone',
}

export const commit: Lesson = {
  name: 'commit',
  version: 1,
  statement: 'Atomic commit: three machines change, or none does.',
  question: 'What can go wrong?',
  story: { shop: 'takes the order', stock: 'ships the goods', bank: 'takes the money' },
  protocols: {
    '2pc': {
      title: 'Two-phase commit',
      summary: 'Every participant votes. The coordinator then decides.',
      type: twoPhase,
      file: 'commit/two-phase.ts',
      why: {
        dies: 'A participant that voted yes is in doubt: it can neither commit nor abort, because the coordinator (the shop) may have decided either way. If the coordinator crashes, the participant blocks.',
        late: 'Only the coordinator (the shop) decides, so decisions cannot conflict. The cost is that participants block if it crashes.',
      },
    },
    '3pc': {
      title: 'Three-phase commit',
      summary: 'Adds a pre-commit phase. Survivors decide after a timeout.',
      type: threePhase,
      file: 'commit/three-phase.ts',
      why: {
        dies: 'The pre-commit phase (“sure”) distributes the result of the vote before any machine commits, so the survivors can finish the transaction. This assumes a perfect failure detector: a timeout always means a crash.',
        late: 'After a timeout, a machine assumes that the others have crashed and decides alone. They were still running, and made the opposite decision. In an asynchronous network, a timeout cannot distinguish a crash from a delayed message.',
      },
    },
    paxos: {
      title: 'Commit by consensus',
      summary: 'Paxos chooses the outcome. Any majority can decide.',
      type: paxosDecides,
      file: 'commit/paxos-decides.ts',
      why: {
        dies: 'Any majority (two of three) can decide, so one crash does not block the others.',
        late: 'A machine that takes over first asks a majority to promise to ignore older proposals, and adopts the latest outcome that any of them accepted. Any two majorities overlap (quorum intersection), so decisions cannot conflict.',
      },
    },
  },
  troubles: {
    dies: { ...crashStop, timeOuts: [0], fine: 'atomic and non-blocking' },
    late: { ...delays, timeOuts: [1, 4], fine: 'atomic' },
  },
  stories: { 'coordinator-dies': 'Kill the coordinator', 'leader-cut-off': 'Isolate the leader' },
  example: 'library/examples/lab-commit.ts',
  overTime,
  actorOf: () => 'purchase',
  machinesOf: () => machines,
  // The search passes the memory of the rules only to the model itself.
  model: (type, trouble, isWilling) => modelOf(type, trouble, isWilling) as unknown as SearchModel<unknown>,
  isDecided: (world, type) => stepsIn(world, type).includes('paid'),
  isOver: (world, type) =>
    stepsIn(world, type).every(step => step === 'paid' || step === 'cancelled' || step === undefined),
  phaseOf: step => phases[String(step)],
  endOf: (machine, step) => ends[machine]?.[String(step)] ?? 'is not involved',
  holdsWell(world, type, isWilling) {
    const wanted = isWilling ? 'paid' : 'cancelled'
    for (const [at, step] of stepsIn(world, type).entries()) {
      // Who was never asked has nothing to cancel.
      const isRight =
        step === wanted || (!isWilling && step !== 'paid' && step !== 'ready' && step !== 'sure')
      const when = isWilling ? 'without faults' : 'when the bank votes no'
      const problem = `${when}, the ${machines[at]} ends with the step ${JSON.stringify(step)}, not "${wanted}"`
      if (!isRight && step === undefined) throw Object.assign(new Error(problem), { code: 'missingStep' })
      assert(isRight, problem)
    }
  },
}

function stepsIn(world: World, type: AnyActorType): readonly unknown[] {
  return machines.map(machine => stepOn(commit, world, type, machine))
}

function modelOf(type: AnyActorType, trouble?: Trouble, isWilling = true): SearchModel<Endings> {
  return {
    ...calm,
    name: 'commit',
    nodes: machines.map(node => ({
      node,
      actors: [placeOn(node, type, 'purchase', !isWilling && node === 'bank')],
    })),
    inputs: [
      { from: customerNamed(customer), to: actorOn(commit, type, machines[0]), message: { type: 'buy' } },
    ],
    ghost: { paid: false, cancelled: false },
    remember(ghost, { after }) {
      const steps = stepsIn(after, type)
      const paid = ghost.paid || steps.includes('paid')
      const cancelled = ghost.cancelled || steps.includes('cancelled')
      return paid === ghost.paid && cancelled === ghost.cancelled ? ghost : { paid, cancelled }
    },
    rules: {
      'all or none': ({ ghost }) => assert(!(ghost.paid && ghost.cancelled), halfPaid),
    },
    ...(trouble?.kind === 'dies' && { settled: nobodyWaits(type) }),
  }
}

function nobodyWaits(type: AnyActorType): NonNullable<SearchModel<Endings>['settled']> {
  return {
    rule: 'nobody waits',
    every: 1,
    rounds: 100,
    timers: ['*'],
    withoutOne: true,
    holds(world) {
      const steps = stepsIn(world, type)
      assert(!steps.includes('ready') && !steps.includes('sure'), 'the survivors block')
      assert(!world.ghost.paid || steps.every(step => step === 'paid' || step === undefined), halfPaid)
    },
  }
}
