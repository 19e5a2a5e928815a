import { expect, it } from 'vitest'
import { type ActorType, type AnyActorType, filesOf, type Outbox, Restart } from '../actor.ts'
import { actorId } from '../address.ts'
import { batchOf, contentsOf } from '../state-files/state-files.contract.ts'
import { StateCorrupt, type StateFile } from '../state-files/state-files.ts'
import { MemoryStorage } from '../storage/memory.ts'
import { DescriptorsExhausted } from '../storage/storage.ts'
import { at, n2, testNode } from './kernel.fixture.ts'

type Action = (out: Outbox, file: StateFile) => unknown
interface State {
  file: StateFile
  events: string[]
}

const id = actorId('writer', 'x')

const writer: ActorType<State, Action, unknown> = {
  type: 'writer',
  start(_start, rows) {
    const files = filesOf(rows)
    try {
      const file = files.open('1')
      file.get('')
      return { file, events: ['opened'] }
    } catch {
      return { file: files.create('1'), events: ['created'] }
    }
  },
  receive({ file, events }, event, out) {
    if (event.kind === 'timer') events.push(event.name)
    else if (event.kind === 'message') event.message(out, file)
  },
  describe: ({ events }) => events,
}

function start(storage = new MemoryStorage(), type: AnyActorType = writer) {
  const node = testNode({ storage })
  node.spawn(type)
  const run = (...actions: Action[]) => {
    for (const action of actions) node.kernel.tell(at('writer'), action)
    node.settle()
  }
  return { ...node, storage, run, state: () => node.kernel.state(id) as State }
}

function write(changes: Record<string, string | undefined>, commit = true): Action {
  return out => out.state({ write: '1', batch: batchOf(changes, commit), done: 'written' })
}

const remove: Action = out => out.state({ remove: '1' })

const swallow: Action = (out, file) => {
  try {
    file.get('a')
  } catch {
    out.save('found', false)
    out.send(at('far', n2), 'not found')
  }
}

it('[KN43] a write completes with an event, and wakes the host', () => {
  const { storage, run, state, wakes } = start()
  const steps: (() => void)[] = []
  storage.files(id).disk = { schedule: step => steps.push(step) }
  run(write({ a: '1' }))
  expect(state().events).toEqual(['created'])
  const before = wakes.count
  for (const step of steps) step()
  expect(wakes.count).toBe(before + 1)
  run()
  expect([state().events, contentsOf(state().file)]).toEqual([['created', 'written'], { a: '1' }])
})

it.each([write({ a: '1' }), remove])(
  '[KN43] a file is unchanged if the commit of the rows fails (%#)',
  action => {
    const { storage, run } = start()
    const files = storage.files(id)
    storage.failNextCommit('error')
    expect(() => run(action, out => out.save('row', 1))).toThrow('not committed')
    expect(contentsOf(files.open('1'))).toEqual({})
  },
)

it('[KN44] a restart does not commit the rest of a discarded transaction', () => {
  const { run, state } = start()
  run(write({ a: '1' }, false))
  run(write({ b: '1' }), () => {
    throw new Restart('test')
  })
  expect([state().events, contentsOf(state().file)]).toEqual([['opened'], {}])
})

it('[KN45] a read error ends the node, even if the actor catches it', () => {
  const { storage, run, log } = start()
  storage.files(id).failRead()
  expect(() => run(swallow)).toThrow('I/O error')
  expect(log).toEqual([])
  storage.files(id).failRead()
  expect(() => start(storage)).toThrow('I/O error')
})

it('[KN45] a read error outside the actor ends the node', () => {
  const { storage, run, state } = start()
  storage.files(id).failRead()
  expect(() => state().file.get('a')).toThrow('I/O error')
  expect(() => run()).toThrow('I/O error')
})

it.each(['read', 'write', 'scrub'])('[KN46] corruption that a %s detects restarts the actor', how => {
  const { storage, run, state, log } = start()
  run(write({ a: '1' }))
  storage.files(id).corrupt('1')
  if (how === 'scrub') {
    storage.files(id).scrub()
    expect(state()).toBeUndefined()
    run()
  } else run(how === 'read' ? swallow : write({ b: '1' }))
  expect([state().events, log]).toEqual([['created'], []])
})

it('[KN55] an actor waits for file descriptors as long as it takes', () => {
  const { storage, run, state, advance } = start(undefined, {
    ...writer,
    start: (_start, rows) => {
      const files = filesOf(rows)
      const file = files.names().length > 0 ? files.open('1') : files.create('1')
      file.get('a')
      return { file, events: [] }
    },
  })
  run(write({ a: '1' }))
  let attempts = 0
  storage.files(id).disk = { readError: () => new DescriptorsExhausted(`attempt ${++attempts}`) }
  run(swallow)
  for (let ms = 0; ms < 60_000; ms += 100) {
    advance(100)
    run()
  }
  expect([state(), attempts]).toEqual([undefined, 23])
  storage.files(id).disk = {}
  advance(3_200)
  run()
  expect(contentsOf(state().file)).toEqual({ a: '1' })
})

it('[KN46] an actor may handle corruption in start', () => {
  const { storage } = start()
  storage.files(id).corrupt('1')
  const { run, state } = start(storage)
  run()
  expect(state().events).toEqual(['created'])
})

it('[KN46] corruption that restarts do not repair ends the node', () => {
  const { run } = start(undefined, { ...writer, start: (_start, rows) => filesOf(rows).open('1') })
  expect(() => run()).toThrow(StateCorrupt)
})

it('[KN47] an actor reads its committed rows during an event', () => {
  const { run } = start()
  const read: unknown[] = []
  run(out => out.save('row', 1))
  run(out => read.push(out.read?.('row'), out.read?.('other')))
  expect(read).toEqual([1, undefined])
})

it('exactly the committed batches survive a crash', () => {
  const { storage, run, state } = start()
  run(write({ '': '', a: '1', 'b/c': '1' }))
  run(write({ a: undefined }))
  run(write({ d: 'lost' }, false))
  expect(state().events).toEqual(['created', 'written', 'written', 'written'])
  expect(contentsOf(start(storage.copy()).state().file)).toEqual({ '': '', 'b/c': '1' })
})

it('[KN44] a removal cancels completion events, and is durable', () => {
  const { storage, run, state } = start()
  run(write({ a: '1' }), remove)
  expect(state().events).toEqual(['created'])
  expect(start(storage.crash()).state().events).toEqual(['created'])
})
