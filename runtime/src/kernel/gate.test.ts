import { expect, test } from 'vitest'
import { Restart } from '../actor.ts'
import { actorId } from '../address.ts'
import { StorageError } from '../storage/storage.ts'
import { BackgroundCommits } from './background-commits.fixture.ts'
import { at, n1, n2, probe, saver, type TestNode, testNode } from './kernel.fixture.ts'
import type { KernelPorts } from './ports.ts'

/** Tells a peer of each message. It also saves those with `keep`, and passes those with `pass` to the hearer. */
const teller = probe(
  'teller',
  (event, out) => {
    const text = 'message' in event ? String(event.message) : 'timer'
    if (text.includes('keep')) out.save('k', text, { closesGate: !text.includes('ungated') })
    if (text.includes('pass')) out.send(at('hearer'), text)
    if (text.includes('arm')) out.setTimer('t', 0)
    if (text.includes('restart')) throw new Restart('asked to')
    if (event.kind === 'request') out.reply(event.request, text)
    else out.send(at('far', n2), text.includes('read') ? `read ${out.read?.('k')}` : text.slice(0, 20))
  },
  {
    begin: (out, rows) => rows.get('k') !== undefined && out.send(at('far', n2), `found ${rows.get('k')}`),
    bypassesGate: sent => String(sent).includes('exempt'),
    readsRows: (_state, event) => 'message' in event && event.message.includes('wait'),
  },
)
const hearer = probe('hearer', (event, out) => {
  out.send(at('far', n2), 'message' in event ? `heard ${String(event.message)}` : '')
})

function started(ports: Partial<KernelPorts> = {}) {
  const storage = new BackgroundCommits()
  const node = testNode({ storage, ...ports })
  node.spawn(teller)
  node.spawn(hearer)
  node.settle()
  return {
    node,
    storage,
    tell(...texts: string[]) {
      for (const text of texts) node.kernel.tell(at('teller'), text)
      node.settle()
    },
    endCommit(tookMs?: number) {
      storage.finish(tookMs)
      node.settle()
    },
    /** Since the last call. */
    sent(): unknown[] {
      const messages = node.sent().map(({ message }) => message)
      node.log.length = 0
      return messages
    },
  }
}

function pieces(node: TestNode): unknown[] {
  return node.log.map(entry => ('peer' in entry ? entry.envelopes.map(one => one.message) : 'commit'))
}

test('[KN30] only the actor that wrote waits, also towards actors of its node', () => {
  const { node, tell, endCommit, sent } = started()
  tell('pass 1', 'keep pass 2', '3')
  node.kernel.tell(at('hearer'), 'other')
  node.settle()
  expect(sent()).toEqual(['pass 1', 'heard pass 1', 'heard other'])
  endCommit()
  expect(sent()).toEqual(['keep pass 2', '3', 'heard keep pass 2'])
  tell('4')
  expect(sent()).toEqual(['4'])
})

test('[KN30, KN5] a store that blocks has the same gate, and earlier messages leave before its commit', () => {
  const node = testNode()
  node.spawn(teller)
  node.spawn(hearer)
  for (const text of ['pass 1', 'keep pass 2']) node.kernel.tell(at('teller'), text)
  node.settle()
  expect(pieces(node)).toEqual([['pass 1', 'heard pass 1'], 'commit', ['keep pass 2'], ['heard keep pass 2']])
})

test('[KN2] rows that find a commit running share the next one', () => {
  const { storage, tell, endCommit, sent } = started()
  for (const text of ['keep 1', 'keep 2', 'keep 3']) tell(text)
  endCommit()
  expect([storage.turn(), sent()]).toEqual([1, ['keep 1']])
  endCommit()
  expect([storage.turn(), sent()]).toEqual([2, ['keep 2', 'keep 3']])
})

test('[KN1] responses and notes wait for the rows, and timers do not', () => {
  const notes: string[] = []
  const { node, endCommit } = started({ observer: { note: (_actor, name) => notes.push(name) } })
  node.spawn({
    ...saver,
    receive: (seen, event, out) =>
      event.kind === 'timer' ? seen.push('@') : saver.receive(seen, event, out),
  })
  const answers = [node.ask(at('saver'), 'go'), node.ask(at('teller'), 'keep')]
  node.settle()
  expect([answers.flat(), notes, node.kernel.state(actorId('saver', 'x'))]).toEqual([[], [], ['?go', '@']])
  endCommit()
  expect(answers.flat()).toMatchObject([{ result: 'saved' }, { result: 'keep' }])
  expect(notes).toEqual(['saved'])
})

test('[KN1, KN6] a failed commit ends the kernel, and nothing that waited for it leaves', () => {
  const { node, storage, tell, sent } = started()
  tell('keep 1')
  tell('keep 2')
  storage.failNextCommit('error')
  storage.finish()
  expect(() => node.settle()).toThrow(StorageError)
  expect(() => node.kernel.turn()).toThrow('dead')
  expect(sent()).toEqual([])
})

test('[KN31] exempt messages overtake the others, and an ungated row holds nothing back', () => {
  const { tell, endCommit, sent, storage } = started()
  tell('keep ungated', 'keep', 'exempt')
  expect(sent()).toEqual(['keep ungated', 'exempt'])
  endCommit()
  expect([sent(), storage.turn()]).toEqual([['keep'], 1])
})

test.each([
  ['the running commit', ['keep 1'], 1],
  ['the next commit', ['keep 0', 'keep 1'], 2],
  ['an ungated write', ['keep ungated'], 1],
])('[KN24] an actor that restarts sees its rows in %s, and waits for them', (_, texts, commits) => {
  const { tell, endCommit, sent } = started()
  for (const text of [...texts, 'restart']) tell(text)
  for (let commit = 0; commit < commits; commit++) {
    expect(sent()).not.toContainEqual(expect.stringContaining('found'))
    endCommit()
  }
  expect(sent().at(-1)).toBe(`found ${texts.at(-1)}`)
})

test('[KN47] a read sees rows that are not durable yet', () => {
  const { tell, endCommit, sent } = started()
  tell('keep 1')
  tell('read', 'keep 2', 'read', 'keep read 3')
  endCommit()
  endCommit()
  expect(sent()).toEqual(['keep 1', 'read keep 1', 'keep 2', 'read keep 2', 'read keep read 3'])
})

test('[KN48] an event that reads rows waits for the running commit, and precedes the next one', () => {
  const { node, storage, tell, endCommit, sent } = started()
  tell('keep 1')
  tell('keep 2', 'wait read', 'exempt')
  expect([sent(), node.kernel.nextTurnAt(), storage.blockedReads]).toEqual([[], Number.POSITIVE_INFINITY, 0])
  endCommit()
  expect([sent(), storage.blockedReads]).toEqual([['keep 1', 'exempt'], 0])
})

test('[KN49] a full batch pauses its writers with their timers, and drops what exceeds their backlog', () => {
  const { node, tell, endCommit, sent } = started({ limits: { commitBytes: 10_000 } })
  const handled = () => (node.kernel.state(actorId('teller', 'x')) as string[]).length
  const large = 'keep arm'.padEnd(6_000)
  const fromPeer = { to: at('teller'), from: at('far', n2), message: 'peer'.padEnd(3_000) }
  tell('keep first')
  tell(large, large, 'local')
  node.kernel.receive(n2, [fromPeer, fromPeer, fromPeer, { ...fromPeer, to: at('hearer'), message: 'x' }])
  node.advance(10)
  expect([handled(), sent(), node.kernel.nextTurnAt()]).toEqual([3, ['heard x'], Number.POSITIVE_INFINITY])
  expect(node.kernel.deadLetters().counts.overloaded).toBe(1)
  endCommit()
  endCommit()
  const last = sent().slice(-4)
  expect(last.map(text => String(text).trim())).toEqual(['timer', 'local', 'peer', 'peer'])
})

test('[KN49] held messages count towards the limit', () => {
  const { node, tell } = started({ limits: { commitBytes: 10_000 } })
  tell('keep')
  tell(...Array.from({ length: 500 }, String))
  expect(node.kernel.actors()[0]?.mailbox).toBeGreaterThan(400)
})

test('[KN41] a crash after the commit comes before any later turn', () => {
  let isDue = false
  const turns: number[] = []
  const steps = { handling() {}, handled: () => isDue, committed: () => turns.push(storage.turn()) }
  const { storage, tell } = started({ steps })
  tell('keep 1')
  isDue = true
  tell('keep 2')
  expect(turns[0]).toBe(2)
})

test('[AM8] sightings are committed on request, after the running commit', () => {
  const news = [new Map([[n1, { incarnation: '1-a', turn: 3 }]])]
  const { node, storage, tell, endCommit } = started({
    sightings: hasRows => (hasRows ? undefined : news.pop()),
  })
  tell('keep')
  node.kernel.commitSightings()
  endCommit()
  endCommit()
  node.kernel.commitSightings()
  node.settle()
  expect([storage.turn(), storage.sightings().get(n1)?.turn, storage.isCommitting]).toEqual([2, 3, false])
})

test('[KN43] a state file is committed after the earlier rows of all actors', () => {
  const { node, tell, endCommit } = started()
  const batch = { keys: ['k'], values: [Uint8Array.of(1)], commit: true }
  const writer = probe(
    'writer',
    (event, out) => event.kind === 'message' && out.state?.({ write: '1', batch, done: 'written' }),
    { begin: (_out, rows) => rows.files?.create('1') },
  )
  node.spawn(writer)
  tell('keep 1')
  tell('keep 2')
  node.kernel.tell(at('writer'), 'go')
  const seen = () => node.kernel.state(actorId('writer', 'x'))
  endCommit()
  expect(seen()).toEqual(['go'])
  endCommit()
  expect(seen()).toEqual(['go', '@written'])
})

test('[KN52] a node is slow after three slow commits, or one that stalls', () => {
  const { node, tell, endCommit } = started()
  for (const expected of [undefined, undefined, 120]) {
    tell('keep')
    endCommit(120)
    expect(node.kernel.delays()?.current.diskMs).toBe(expected)
  }
  tell('keep')
  node.advance(2_000)
  tell('x')
  expect([node.kernel.commitAgeMs(), node.kernel.delays()?.current]).toEqual([
    2_000,
    { diskMs: 2_000, loopMs: 0 },
  ])
  expect(node.kernel.inspect(actorId('teller', 'x'))?.rows).toBeUndefined()
})

test('[KN53] a late turn counts against the event loop, and not against the running commit', () => {
  const { node, tell } = started()
  tell('keep')
  node.kernel.tell(at('teller'), 'arm')
  node.kernel.turn()
  node.advance(1_200)
  expect(node.kernel.delays()?.current).toEqual({ diskMs: 0, loopMs: 1_200 })
})
