/** Three copies of a price: how many must have a change, and how many are asked. */
import { allAndOne, majorities, oneEach } from '@synod/actors/lab'
import { type AnyActorType, assert, nodeId } from '@synod/runtime/protocol'
import type { SearchModel, Seen, World } from '@synod/runtime/search'
import { actorOn, calm, crashStop, customerNamed, delays, type Lesson, type Trouble } from './lesson.ts'
import { nameOf } from './step-text.ts'

const machines = ['first', 'second', 'third'] as const
const file = 'quorums/copies.ts'

/** What the customers know. */
interface Observed {
  readonly isConfirmed: boolean
  /** Bob looked after the change was confirmed, so he must see it. */
  readonly isLate: boolean
  readonly price?: number
}

export const quorums: Lesson = {
  name: 'quorums',
  version: 1,
  statement: 'Quorums: three replicas of one price.',
  story: 'The price is 10. Ann writes 12 on the first machine, and Bob reads from the second.',
  question: 'How many replicas must a write (W) and a read (R) reach?',
  protocols: {
    one: {
      title: 'Write one, read one',
      summary: 'W = 1, R = 1. The quorums need not overlap.',
      type: oneEach,
      file,
      why: {
        dies: 'No crash is needed: the write reaches one replica, and Bob reads from another.',
        late: 'The write reaches one replica, and Bob reads from another. R + W = 2 does not exceed N = 3, so the quorums need not overlap.',
      },
    },
    all: {
      title: 'Write all, read one',
      summary: 'W = 3, R = 1. Any replica can serve a read.',
      type: allAndOne,
      file,
      why: {
        dies: 'A write needs all three replicas, so one crash makes writes unavailable.',
        late: 'Every replica stores the write before it is acknowledged, so a later read can use any of them.',
      },
    },
    majority: {
      title: 'Majority quorums',
      summary: 'W = 2, R = 2. The quorums always overlap.',
      type: majorities,
      file,
      why: {
        dies: 'The two surviving replicas form both a write quorum and a read quorum.',
        late: 'R + W = 4 exceeds N = 3, so every read reaches a replica with the latest acknowledged write (quorum intersection).',
      },
    },
  },
  troubles: {
    dies: { ...crashStop, timeOuts: [0], fine: 'available, no stale read' },
    late: { ...delays, timeOuts: [0], fine: 'no stale read' },
  },
  stories: { 'three-sell-two': 'Oversell without transactions' },
  machinesOf: () => machines,
  model: (type, trouble) => modelOf(type, trouble) as unknown as SearchModel<unknown>,
  isDecided: ({ ghost }) => (ghost as Observed).isConfirmed,
  isOver: ({ ghost }) => (ghost as Observed).isConfirmed && (ghost as Observed).price !== undefined,
  holdsWell: (world, type) =>
    assert(quorums.isOver(world, type), 'without faults, a client gets no response'),
  phaseOf: step => (step === 12 ? 'done' : 'open'),
  endOf: (_machine, step) => `has ${step}`,
}

function modelOf(type: AnyActorType, trouble?: Trouble): SearchModel<Observed> {
  const waitingIn = (world: World) =>
    machines.map(machine => {
      const state = world.state(actorOn(quorums, type, machine))
      return state === undefined ? '' : (type.describe(state) as { readonly waiting: string }).waiting
    })
  return {
    ...calm,
    name: 'quorums',
    nodes: machines.map(machine => {
      const others = machines.filter(other => other !== machine).map(other => actorOn(quorums, type, other))
      return { node: nodeId(machine), actors: [{ type, name: machine, config: { others } }] }
    }),
    inputs: [
      {
        from: customerNamed('Ann'),
        to: actorOn(quorums, type, 'first'),
        message: { type: 'set', value: 12 },
      },
      { from: customerNamed('Bob'), to: actorOn(quorums, type, 'second'), message: { type: 'look' } },
    ],
    ghost: { isConfirmed: false, isLate: false },
    remember,
    rules: {
      'a look sees what was confirmed': ({ ghost: { isLate, price } }) =>
        assert(!isLate || price !== 10, 'stale read (10 instead of 12)'),
    },
    ...(trouble?.kind === 'dies' && {
      settled: {
        rule: 'it goes on',
        every: 1,
        rounds: 1,
        timers: [],
        withoutOne: true,
        holds(world) {
          const waiting = waitingIn(world)
          assert(!waiting.includes('set'), 'writes are unavailable')
          assert(!waiting.includes('look'), 'reads are unavailable')
        },
      },
    }),
  }
}

/** A step answers one customer at most. */
function remember(observed: Observed, { step, outside: [answer] }: Seen<Observed>): Observed {
  const isLook = step.kind === 'deliver' && nameOf(step.flight) === 'look'
  const known = isLook ? { ...observed, isLate: observed.isConfirmed } : observed
  if (answer === undefined) return known
  const { type, value } = answer.message as { readonly type: string; readonly value: number }
  return type === 'done' ? { ...known, isConfirmed: true } : { ...known, price: value }
}
