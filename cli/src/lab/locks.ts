/** Two payments need the same two accounts: who waits for whom, and who gives way. */
import { inOrder, olderWins, waiting } from '@synod/actors/lab'
import { type Address, type AnyActorType, assert, nodeOf } from '@synod/runtime/protocol'
import type { SearchModel } from '@synod/runtime/search'
import { actorOn, calm, customerNamed, type Lesson, stepOn, type Trouble } from './lesson.ts'

const machines = ['first', 'second'] as const

const common = { kind: 'order', timeOuts: [0], fine: 'no deadlock' } as const
const file = 'locks/accounts.ts'

export const locks: Lesson = {
  name: 'locks',
  version: 1,
  statement: 'Deadlock: two transactions wait for each other.',
  story:
    'Ann transfers money between two accounts, and Bob does so in the opposite direction. Each transfer locks both accounts.',
  question: 'How can deadlock be prevented?',
  protocols: {
    wait: {
      title: 'Plain locking',
      summary: 'Lock the source account. Then wait for the destination.',
      type: waiting,
      file,
      why: {
        known:
          'Each transaction holds the lock that the other needs, and releases it only after acquiring both: a circular wait.',
        look: 'Each transaction holds the lock that the other needs, and releases it only after acquiring both: a circular wait.',
      },
    },
    order: {
      title: 'Lock ordering',
      summary: 'Always acquire locks in the same order.',
      type: inOrder,
      file,
      why: {
        known:
          'Every transaction locks the first account before the second, so the wait-for graph cannot contain a cycle.',
        look: 'Each transaction must lock its source account to learn the destination, so it cannot follow a global order.',
      },
    },
    older: {
      title: 'Wound-wait',
      summary: 'The older transaction wins. The younger one aborts and retries.',
      type: olderWins,
      file,
      why: {
        known:
          'A younger transaction waits for an older one, but an older one aborts (wounds) a younger one. The wait-for graph cannot contain a cycle.',
        look: 'The rule depends only on the age of the transactions, so they do not need to know their locks in advance.',
      },
    },
  },
  troubles: {
    known: { ...common, title: 'locks are known in advance' },
    look: { ...common, title: 'locks depend on a read' },
  },
  stories: { deadlock: 'A checkout and a report' },
  machinesOf: () => machines,
  model: (type, trouble) => modelOf(type, trouble) as SearchModel<unknown>,
  isDecided: (world, type) => stepOn(locks, world, type, 'second') === 60,
  isOver: world => world.flights.length === 0,
  holdsWell: (world, type) => assert(locks.isDecided(world, type), 'without faults, no payment succeeds'),
  phaseOf: step => (typeof step === 'number' ? 'open' : 'held'),
  endOf: (_machine, step) => (typeof step === 'number' ? `has ${step}` : `is locked for ${step}`),
}

function modelOf(type: AnyActorType, trouble?: Trouble): SearchModel<null> {
  const [first, second] = machines.map(machine => actorOn(locks, type, machine)) as [Address, Address]
  const mustLook = trouble === locks.troubles.look
  const ann = { type: 'pay', who: 'Ann', amount: 10, since: 1, mustLook }
  const bob = { type: 'pay', who: 'Bob', amount: 10, since: 2, mustLook }
  return {
    ...calm,
    name: 'locks',
    nodes: [
      { node: nodeOf(first), actors: [{ type, name: 'first', config: { other: second } }] },
      { node: nodeOf(second), actors: [{ type, name: 'second', config: { other: first } }] },
    ],
    inputs: [
      { from: customerNamed('Ann'), to: first, message: ann },
      // When all goes well, nobody else pays.
      ...(trouble === undefined ? [] : [{ from: customerNamed('Bob'), to: second, message: bob }]),
    ],
    // Who gets a lock, or must give it back, knows it at once.
    isPrompt: ({ message }) => ['locked', 'give way'].includes((message as { readonly type: string }).type),
    ghost: null,
    rules: {
      'nobody waits for ever': world => {
        if (world.flights.length > 0) return
        const who = machines.flatMap(machine => {
          const state = world.state(actorOn(locks, type, machine))
          return (type.describe(state) as { readonly waits: string | null }).waits ?? []
        })
        assert(who.length === 0, `${who.toSorted().join(' and ')} deadlock`)
      },
    },
  }
}
