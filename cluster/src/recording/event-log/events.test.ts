import { expect, test } from 'vitest'
import { clusterEvents } from './events.ts'
import type { EventLogNote } from './notes.ts'

type Line = readonly [atMs: number, node: string, name: string, attributes?: object, actor?: string]

/** The launcher's notes have no node, and name it as their actor. */
function reported(...lines: Line[]): string[] {
  const notes = lines.map(([atMs, node, name, attributes = {}, actor = node]) => {
    return { node, process: `of ${node}`, atMs, actor, name, attributes } as EventLogNote
  })
  return clusterEvents(notes).map(({ text, why }) => (why === undefined ? text : `${text}: ${why}`))
}

const silence = { group: 'orders.0', ballot: '3.n3.1-a', why: 'silence', from: 'n1', silentMs: 2_600 }

test('an election names its cause', () => {
  expect(reported([0, 'n3', 'leads', silence])).toEqual([
    'n3 leads orders.0, ballot 3.n3: n1 did not respond for 2.6 s',
  ])
})

test('a killed node explains its links and the election', () => {
  expect(
    reported(
      [0, '', 'ended', { why: 'killed by a fault' }, 'n1'],
      [1, 'n2', 'link down', { peer: 'n1', link: 5, why: 'the peer closed' }],
      [2, 'n3', 'link down', { peer: 'n1', link: 6, why: 'the peer closed' }],
      [90, 'n3', 'leads', { ...silence, why: 'link closed' }],
      [2_000, '', 'starts', { pid: 7 }, 'n1'],
      [2_400, 'n1', 'link up', { peer: 'n2', link: 7 }],
      [2_900, '', 'ready', {}, 'n1'],
    ),
  ).toEqual([
    'n1 exited: killed by a fault',
    'n3 leads orders.0, ballot 3.n3: n1 had exited',
    'n1 is ready, 0.90 s after starting',
  ])
})

test('an election after a silence says so if the node was paused, and names its end if it had ended', () => {
  const lead: Line = [900, 'n3', 'leads', silence]
  expect(reported([0, '', 'paused', {}, 'n1'], lead)[1]).toContain(': n1 did not respond for 2.6 s')
  expect(reported([0, '', 'ended', {}, 'n1'], lead)[1]).toContain(': n1 had exited')
})

test('a link that breaks by itself is reported once, with its return', () => {
  const down = { link: 5, why: 'silent for 5000 ms' }
  expect(
    reported(
      [0, 'n2', 'link down', { peer: 'n1', ...down }],
      [3, 'n1', 'link down', { peer: 'n2', ...down }],
      [900, 'n1', 'link up', { peer: 'n2', link: 6 }],
      [901, 'n2', 'link up', { peer: 'n1', link: 6 }],
    ),
  ).toEqual(['n2 and n1 disconnected: silent for 5000 ms', 'n1 and n2 reconnected'])
})

test('a partition is one fault, although each node gets its rules', () => {
  const order = { id: 'partition-1', kind: 'partition', sides: [['n1'], ['n2', 'n3']], oneWay: false }
  expect(
    reported(
      [0, '', 'fault', order, 'fault'],
      [4, 'n1', 'fault', { id: 'partition-1/n1-n2', action: 'cut', from: 'n1', to: 'n2' }],
      [5_100, 'n1', 'link down', { peer: 'n2', link: 5, why: 'silent for 5000 ms' }],
      [6_000, 'n1', 'fault over', { id: 'partition-1/n1-n2' }],
      [6_010, '', 'fault over', order, 'fault'],
    ),
  ).toEqual([
    'n1 and n2, n3 cannot reach each other: injected fault',
    'n1 and n2, n3 can reach each other again',
  ])
})

test('a cut in one direction says who does not hear whom', () => {
  const order = { id: 'partition-1', kind: 'partition', sides: [['n1'], ['n2']], oneWay: true }
  const wider = { ...order, sides: [['n1'], ['n2', 'n3']] }
  expect(
    reported(
      [0, '', 'fault', order, 'fault'],
      [5, '', 'fault over', order, 'fault'],
      [9, '', 'fault', wider, 'fault'],
    ),
  ).toEqual([
    'n2 cannot receive from n1: injected fault',
    'n2 can receive from n1 again',
    'n2, n3 cannot receive from n1: injected fault',
  ])
})

test.each([
  [
    { kind: 'slow-disk', node: 'n3', delayMs: 40, jitterMs: 10 },
    'each disk commit on n3 takes 40 to 50 ms longer: injected fault',
    'the disk of n3 is no longer slow',
  ],
  [
    { kind: 'crash', node: 'n1', messageType: 'vote', count: 1, when: 'before' },
    'n1 will crash before it handles the next vote: injected fault',
    'n1 will no longer crash at vote',
  ],
  [
    { kind: 'crash', node: 'n1', messageType: 'vote', count: 3, when: 'committed', group: 'orders.0' },
    'n1 will crash after it commits vote number 3 of orders.0: injected fault',
    'n1 will no longer crash at vote',
  ],
  [
    { kind: 'crash', node: 'n1', messageType: 'vote', count: 1, when: 'handled', happened: true },
    'n1 will crash before it commits the next vote: injected fault',
    'n1 crashed at vote',
  ],
])('%j is described, like its end', (order, begin, end) => {
  const attributes = { id: 'f', ...order }
  expect(reported([0, '', 'fault', attributes, 'fault'], [5, '', 'fault over', attributes, 'fault'])).toEqual(
    [begin, end],
  )
})

test('a process that vanished is missed when the next one begins, and one that said goodbye is not', () => {
  const life = (process: string, ...lines: Line[]) => lines.map(line => ({ process, line }))
  const notes = [
    ...life('first', [0, 'n1', 'takes part', { memory: 'first' }], [5_000, 'n1', 'second']),
    ...life(
      'second',
      [90_000, 'n1', 'takes part', { memory: 'kept' }],
      [95_000, 'n1', 'stops', { why: 'SIGTERM' }],
    ),
    ...life('third', [99_000, 'n1', 'takes part', { memory: 'lost' }]),
  ].map(({ process, line: [atMs, node, name, attributes = {}] }) => {
    return { node, process, atMs, actor: node, name, attributes } as EventLogNote
  })
  expect(clusterEvents(notes).map(({ atMs, text }) => [atMs, text])).toEqual([
    [0, 'n1 is an active member'],
    [6_000, 'n1 exited unexpectedly'],
    [90_000, 'n1 is an active member'],
    [95_000, 'n1 is shutting down'],
    [99_000, 'n1 lost its durable state'],
  ])
})

test('what a node does in all its groups is one event', () => {
  const lost = 'acceptor has lost its memory'
  expect(
    reported(
      [0, 'n1', lost, { group: 'a' }],
      [1, 'n1', lost, { group: 'b' }],
      [2, 'n2', lost, { group: 'a' }],
    ),
  ).toMatchObject(
    [/^n1 does not vote in a, b:/, /^n2 does not vote in a:/].map(text => expect.stringMatching(text)),
  )
})

test('nodes that end with their launcher explain their links', () => {
  expect(
    reported(
      [0, 'n1', 'stops', { why: 'the launcher is gone' }],
      [2, 'n2', 'link down', { peer: 'n1', link: 5, why: 'this node stops' }],
      [3, 'n2', 'stops', { why: 'the launcher is gone' }],
    ),
  ).toEqual(['n1 is shutting down: the launcher is gone', 'n2 is shutting down: the launcher is gone'])
})

test('a partition explains nothing once it is over', () => {
  const order = { id: 'partition-1', kind: 'partition', sides: [['n1'], ['n2']] }
  const lines = reported(
    [0, '', 'fault', order, 'fault'],
    [9_000, '', 'fault over', order, 'fault'],
    [60_000, 'n1', 'link down', { peer: 'n2', link: 5, why: 'code 1006' }],
  )
  expect(lines.at(-1)).toBe('n1 and n2 disconnected: code 1006')
})

test('a node that stood still says so, unless a fault had paused it', () => {
  const line: Line = [20_000, 'n1', 'second', { node: { ms: 12_000 } }]
  const silent: Line = [13_100, 'n2', 'link down', { peer: 'n1', link: 5, why: 'silent for 5000 ms' }]
  expect(reported(silent, line)).toEqual([
    'n1 stalled for 11.0 s: the process was suspended, or its host was overloaded',
  ])
  expect(reported([8_100, '', 'paused', { why: 'by a fault' }, 'n1'], silent, line)).toEqual([
    'n1 is paused: injected fault',
  ])
})

test('a fault with a duration ends by itself', () => {
  const order = { id: 'drop-1', kind: 'drop', to: 'n1', durationMs: 2_000, probability: 1 }
  expect(reported([0, '', 'fault', order, 'fault'], [1_000, 'n1', 'second'])).toHaveLength(1)
  expect(reported([0, '', 'fault', order, 'fault'], [3_000, 'n1', 'second'])).toEqual([
    'messages to n1 are dropped for 2 s: injected fault',
    'messages to n1 are no longer dropped',
  ])
})

test('a note that nobody knows is shown as it is', () => {
  expect(reported([0, 'n1', 'greets', { whom: 'ann', times: 2 }, 'n1/counter/a'])).toEqual([
    'n1/counter/a: greets  whom=ann  times=2',
  ])
})

test('nodes that start together and wait for a moment are not reported', () => {
  const alone = 'a new cluster begins when all its nodes are there'
  const wait: Line = [900, 'n1', 'waits', { why: alone }]
  expect(reported([800, 'n1', 'waits', { why: 'no majority' }], wait)).toEqual([
    `n1 is waiting to start: ${alone}`,
  ])
  const greeted: Line = [
    950,
    'n1',
    'link down',
    { peer: 'n2', link: 5, why: 'the peer closed: askAgain: n2 has settled' },
  ]
  const again: Line = [960, 'n1', 'link up', { peer: 'n2', link: 6 }]
  expect(reported(wait, greeted, again, [1_500, '', 'ready', {}, 'n1'])).toEqual(['n1 is ready'])
  expect(reported(wait, [30_000, '', 'ready', {}, 'n1'])).toHaveLength(2)
})
