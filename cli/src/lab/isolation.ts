/** Two people change the same data at the same time: what each can rely on. */
import {
  type Line,
  type Person,
  readCommitted,
  readUncommitted,
  repeatableRead,
  serializable,
  snapshot,
} from '@synod/actors/lab'
import { type AnyActorType, assert, nodeId } from '@synod/runtime/protocol'
import type { SearchModel, World } from '@synod/runtime/search'
import { actorOn, calm, type Lesson, type Trouble } from './lesson.ts'

const machines = ['Ann', 'database', 'Bob'] as const

interface Case extends Trouble {
  readonly items: Readonly<Record<string, number>>
  readonly ann: readonly Line[]
  readonly bob: readonly Line[]
  /** Throws if one of them was misled. `left`: all that there is after the changes that count. */
  holds(ann: Person, bob: Person, left: number): void
}

const read = (item: string): Line => ({ type: 'read', item })
const write = (item: string, more: number): Line => ({ type: 'write', item, more })
const commit: Line = { type: 'commit' }
const common = { kind: 'order', timeOuts: [0], fine: 'prevented' } as const
const seenBy = ({ read: seen }: Person) => seen.join(', then ')
const isOver = ({ step }: Person) => step === 'done' || step === 'undone'

const cases = {
  undone: {
    ...common,
    title: 'Ann rolls back',
    term: 'dirty read',
    story: 'There are 10 cups. Ann adds one and rolls back. Bob reads the count.',
    items: { cups: 10 },
    ann: [read('cups'), write('cups', 1), { type: 'undo' }],
    bob: [read('cups'), commit],
    holds: (ann, bob) =>
      assert(!(isOver(ann) && bob.read.includes(11)), 'Bob saw 11, which was never committed'),
  },
  twice: {
    ...common,
    title: 'Bob reads twice',
    term: 'non-repeatable read',
    story: 'There are 10 cups. Ann adds one. Bob reads the count twice.',
    items: { cups: 10 },
    ann: [read('cups'), write('cups', 1), commit],
    bob: [read('cups'), read('cups'), commit],
    holds: (_ann, bob) => assert(new Set(bob.read).size < 2, `Bob saw ${seenBy(bob)}`),
  },
  count: {
    ...common,
    title: 'Bob counts twice',
    term: 'phantom read',
    story: 'There are two orders. Ann adds one. Bob counts them twice.',
    items: { 'order 1': 1, 'order 2': 1 },
    ann: [write('order 3', 1), commit],
    bob: [read('order'), read('order'), commit],
    holds: (_ann, bob) => assert(new Set(bob.read).size < 2, `Bob counted ${seenBy(bob)}`),
  },
  add: {
    ...common,
    title: 'both add one',
    term: 'lost update',
    story: 'There are 10 cups. Ann adds one, and so does Bob.',
    items: { cups: 10 },
    ann: [read('cups'), write('cups', 1), commit],
    bob: [read('cups'), write('cups', 1), commit],
    holds: (ann, bob, left) => assert(!isOver(ann) || !isOver(bob) || left === 12, `10 + 1 + 1 = ${left}`),
  },
  leave: {
    ...common,
    title: 'one of two must stay',
    term: 'write skew',
    story: 'Ann and Bob are on guard duty. Either may leave as long as the other stays.',
    items: { 'guard Ann': 1, 'guard Bob': 1 },
    ann: [read('guard'), { type: 'write', item: 'guard Ann', more: -2, ifRead: 2 }, commit],
    bob: [read('guard'), { type: 'write', item: 'guard Bob', more: -2, ifRead: 2 }, commit],
    holds: (_ann, _bob, left) => assert(left > 0, 'both guards left'),
  },
} satisfies Readonly<Record<string, Case>>

const ends: Readonly<Record<string, string>> = {
  done: 'committed',
  undone: 'rolled back',
  new: 'retries',
}

const file = 'isolation/levels.ts'
/** Why it ends as it does where each read sees the newest, */
const fromNow = {
  twice:
    'Each read returns the latest value, and Ann changed it between Bob’s two reads: a non-repeatable read.',
  count:
    'Each query returns the latest rows, and Ann inserted an order between Bob’s two queries: a phantom read.',
  add: 'Both transactions read 10 and write 11. The second write overwrites the first: a lost update.',
  leave: 'Both transactions count two guards, so both conclude that leaving is safe: write skew.',
}
/** and where all reads see the same moment. */
const fromBegin = {
  undone: 'Bob’s snapshot contains only changes that were committed before his transaction started.',
  twice: 'Both reads use the same snapshot, so Ann’s commit cannot change the result between them.',
  count: 'Both queries use the same snapshot, so no order can appear between them.',
}

export const isolation: Lesson = {
  name: 'isolation',
  version: 1,
  statement: 'Isolation levels: two transactions share data.',
  story: 'Ann and Bob each run a transaction, and their operations interleave.',
  question: 'Which anomalies does each level allow?',
  protocols: {
    uncommitted: {
      title: 'Read uncommitted',
      summary: 'Sees uncommitted writes.',
      type: readUncommitted,
      file,
      why: {
        ...fromNow,
        undone: 'Bob reads Ann’s uncommitted write, and Ann then rolls it back: a dirty read.',
      },
    },
    committed: {
      title: 'Read committed',
      summary: 'Sees committed writes.',
      type: readCommitted,
      file,
      why: { ...fromNow, undone: 'A write is invisible to other transactions until it commits.' },
    },
    repeatable: {
      title: 'Repeatable read',
      summary: 'Rows stay as first read.',
      type: repeatableRead,
      file,
      why: {
        undone: 'A write is invisible to other transactions until it commits.',
        twice: 'Bob’s second read returns the row as he first read it.',
        count:
          'Only the rows that Bob has already read are protected. Ann’s order is a new row, so his second query finds it: a phantom read.',
        add: 'The second transaction to commit read a row that has since changed, so it is aborted. Its retry reads 11 and writes 12.',
        leave:
          'Each transaction read the row that the other changes, so the second to commit is aborted. Write skew through inserted rows would still be possible.',
      },
    },
    snapshot: {
      title: 'Snapshot isolation',
      summary: 'Sees one point in time.',
      type: snapshot,
      file,
      why: {
        ...fromBegin,
        add: 'Both transactions write the same row, so the second to commit is aborted (first committer wins). Its retry reads 11 and writes 12.',
        leave:
          'Ann and Bob write different rows, so there is no write-write conflict and both commit. But each decision depended on the row that the other changed: write skew.',
      },
    },
    serializable: {
      title: 'Serializable',
      summary: 'As if run one at a time.',
      type: serializable,
      file,
      why: {
        ...fromBegin,
        add: 'Reads are validated at commit. The second transaction read a value that has since changed, so it is aborted. Its retry reads 11 and writes 12.',
        leave:
          'Reads are validated at commit. The second transaction counted a guard who has since left, so it is aborted. Its retry counts one guard, who stays.',
      },
    },
  },
  troubles: cases,
  stories: { 'three-sell-two': 'Three buyers, two items' },
  machinesOf: () => machines,
  model: (type, trouble) => modelOf(type, trouble) as SearchModel<unknown>,
  isDecided: (world, type) => Object.values(peopleIn(world, type)).some(isOver),
  isOver: (world, type) => Object.values(peopleIn(world, type)).every(isOver),
  holdsWell(world, type) {
    assert(isolation.isOver(world, type), 'without faults, a transaction never finishes')
  },
  phaseOf(step) {
    if (typeof step === 'number') return 'open'
    if (step === 'done' || step === 'undone') return step
    return step === 'new' ? undefined : 'held'
  },
  endOf: (machine, step) => (machine === 'database' ? `has ${step}` : (ends[String(step)] ?? `saw ${step}`)),
}

function peopleIn(world: World, type: AnyActorType) {
  const person = (name: string) => world.state(actorOn(isolation, type, name)) as Person
  return { ann: person('Ann'), bob: person('Bob') }
}

function modelOf(type: AnyActorType, trouble: Trouble = cases.add): SearchModel<null> {
  const { items, ann, bob, holds } = Object.values<Case>(cases).find(one => one === trouble) ?? cases.add
  const database = actorOn(isolation, type, 'database')
  const configs = { Ann: { database, lines: ann }, database: { items }, Bob: { database, lines: bob } }
  return {
    ...calm,
    name: 'isolation',
    nodes: machines.map(machine => ({
      node: nodeId(machine),
      actors: [{ type, name: machine, config: configs[machine] }],
    })),
    inputs: [],
    // A question and its answer are one step.
    isPrompt: ({ from }) => from === database,
    ghost: null,
    rules: {
      'nobody is misled': world => {
        const people = peopleIn(world, type)
        const { step } = type.describe(world.state(database)) as { readonly step: number }
        holds(people.ann, people.bob, step)
      },
    },
  }
}
