/** One account, and copies of it. */
import {
  asynchronousReplication,
  consensusReplication,
  multiLeaderReplication,
  opening,
  synchronousReplication,
} from '@synod/actors/lab'
import { type AnyActorType, assert, nodeId } from '@synod/runtime/protocol'
import type { SearchModel, Seen, World } from '@synod/runtime/search'
import { actorOn, calm, crashStop, customerNamed, delays, type Lesson, type Trouble } from './lesson.ts'

const customers = [
  { name: 'Ann', amount: 100, at: 'first' },
  { name: 'Bob', amount: 50, at: 'second' },
] as const

/** What the customers were told. */
interface Observed {
  readonly paid: number
  readonly answers: number
}

interface Described {
  readonly step: number
  /** It answers customers. */
  readonly serves: boolean
  readonly waiting?: number
}

/** The others have a third machine, and so do protocols of readers. */
const ofTwo: readonly AnyActorType[] = [
  asynchronousReplication,
  synchronousReplication,
  multiLeaderReplication,
]
const machines = ['first', 'second', 'third'] as const

export const replication: Lesson = {
  name: 'replication',
  version: 1,
  statement: 'Replication: one account on several machines.',
  story: 'The balance is 120. Ann withdraws 100 on the first machine, and Bob withdraws 50 on the second.',
  question: 'What can go wrong?',
  protocols: {
    later: {
      title: 'Asynchronous replication',
      summary: 'The primary pays immediately. The backup is updated later.',
      type: asynchronousReplication,
      file: 'replication/asynchronous.ts',
      why: {
        dies: 'The primary acknowledged the withdrawal before replicating it, so the write is lost in the failover.',
        late: 'The backup mistakes a delay for a crash and promotes itself. Two primaries now pay from the same account: split brain.',
      },
    },
    first: {
      title: 'Synchronous replication',
      summary: 'The backup is updated first. Then the primary pays.',
      type: synchronousReplication,
      file: 'replication/synchronous.ts',
      why: {
        dies: 'The primary cannot pay without an acknowledgment from the backup. Continuing alone would be unsafe, because the backup may have taken over instead of crashing.',
        late: 'After taking over, the backup ignores updates from the old primary (fencing). The old primary gets no acknowledgment, so it cannot pay.',
      },
    },
    masters: {
      title: 'Multi-leader replication',
      summary: 'Each machine pays immediately. Then it notifies the other.',
      type: multiLeaderReplication,
      file: 'replication/multi-leader.ts',
      why: {
        dies: 'No crash or timeout is needed: each leader pays before it learns of the other withdrawal (a write conflict).',
        late: 'Each leader pays before it learns of the other withdrawal (a write conflict). Merging the writes later cannot recover the money.',
      },
    },
    third: {
      title: 'Consensus',
      summary: 'Adds a third machine. A majority stores each payment.',
      type: consensusReplication,
      file: 'replication/consensus.ts',
      why: {
        dies: 'A majority (two of three) stores each payment, so at least one copy survives a crash.',
        late: 'A new leader first obtains a promise from a majority to ignore the previous leader, which can then no longer commit a payment.',
      },
    },
  },
  troubles: {
    dies: { ...crashStop, timeOuts: [0], fine: 'available, no lost write' },
    late: { ...delays, timeOuts: [1, 3], fine: 'no overdraft' },
  },
  stories: { 'leader-dies': 'Kill the leader', 'leader-cut-off': 'Isolate the leader' },
  actorOf: () => 'account',
  machinesOf: type => machines.slice(0, ofTwo.includes(type) ? 2 : 3),
  // The search passes the memory of the rules only to the model itself.
  model: (type, trouble) =>
    modelOf(replication.machinesOf(type), type, trouble) as unknown as SearchModel<unknown>,
  isDecided: world => observedIn(world).paid > 0,
  isOver: world => observedIn(world).answers === customers.length,
  holdsWell(world) {
    const { paid, answers } = observedIn(world)
    assert(answers === customers.length, `without faults, ${answers} of the two customers get a response`)
    assert(paid > 0, 'without faults, no payment succeeds')
  },
  phaseOf: step => (step === opening ? 'open' : 'done'),
  endOf: (_machine, step) => `has ${step} left`,
}

function observedIn({ ghost }: World): Observed {
  return ghost as Observed
}

function modelOf(machines: readonly string[], type: AnyActorType, trouble?: Trouble): SearchModel<Observed> {
  const described = (world: World<Observed>) =>
    machines.flatMap(machine => {
      const state = world.state(actorOn(replication, type, machine))
      return state === undefined ? [] : [type.describe(state) as unknown as Described]
    })
  const assertNothingLost = (world: World<Observed>): void =>
    assert(
      described(world).every(({ serves, step }) => !serves || step <= opening - world.ghost.paid),
      'an acknowledged write is lost',
    )
  return {
    ...calm,
    name: 'replication',
    nodes: machines.map(machine => {
      const others = machines
        .filter(other => other !== machine)
        .map(other => actorOn(replication, type, other))
      return { node: nodeId(machine), actors: [{ type, name: 'account', config: { others } }] }
    }),
    inputs: customers.map(({ name, amount, at }) => ({
      from: customerNamed(name),
      to: actorOn(replication, type, at),
      message: { type: 'take', who: name, amount },
    })),
    ghost: { paid: 0, answers: 0 },
    remember,
    rules: {
      'no more than there is': ({ ghost: { paid } }) =>
        assert(paid <= opening, `${paid} withdrawn from ${opening}`),
      'acknowledged writes survive a crash': world => {
        const hasCrashed = trouble?.kind === 'dies' && world.nodes.length < machines.length
        if (hasCrashed && world.flights.length === 0) assertNothingLost(world)
      },
    },
    ...(trouble?.kind === 'dies' && {
      settled: {
        rule: 'it goes on',
        every: 1,
        rounds: 10,
        timers: ['*'],
        withoutOne: true,
        holds(world) {
          const serving = described(world).filter(({ serves }) => serves)
          assertNothingLost(world)
          const isStuck = serving.length === 0 || serving.some(({ waiting = 0 }) => waiting > 0)
          assert(!isStuck, 'withdrawals are unavailable')
        },
      },
    }),
  }
}

/** Messages to a machine that is gone leave the model, too. */
function remember(observed: Observed, { outside }: Seen<Observed>): Observed {
  const answers = outside.flatMap(({ message }) => {
    const { type, amount = 0 } = message as { readonly type: string; readonly amount?: number }
    return type === 'paid' || type === 'refused' ? [amount] : []
  })
  if (answers.length === 0) return observed
  return {
    paid: answers.reduce((sum, amount) => sum + amount, observed.paid),
    answers: observed.answers + answers.length,
  }
}
