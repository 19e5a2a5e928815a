import { expect, test } from 'vitest'
import { type Fragment, Fragmenter, Reassembler } from './fragmentation.ts'
import { FrameError } from './frame-error.ts'
import { connected, envelope, n1, n2, until } from './mesh.fixture.ts'

const limits = { frameBytes: 10_000, maxPayloadBytes: 30_000, messageBytes: 2_000_000 }
const long = (length = 1_000_000) => envelope(n1, n2, 'x'.repeat(length))

test('[MS18] a message above the largest frame arrives whole, and later ones may overtake it', async () => {
  const [a, b] = await connected({ limits }, { limits })
  const sent = [envelope(n1, n2, 1), long(), envelope(n1, n2, 2)]
  a.mesh.transmit(n2, sent)
  a.mesh.transmit(n2, [envelope(n1, n2, 3)])
  await until(() => b.received.length === 4, 'all arrived')
  expect(b.received.map(({ envelope }) => envelope)).toMatchObject([
    sent[0],
    sent[2],
    envelope(n1, n2, 3),
    sent[1],
  ])
  expect(a.lost).toEqual([])
  expect([a.link(n2), b.link(n1)]).toMatchObject([
    { links: 1, sent: 4, queuedBytes: 0 },
    { links: 1, received: 4 },
  ])
})

test('[MS18] the socket gets one piece at a time, so heartbeats go between them', () => {
  const written: { piece: Fragment; then: (error?: Error) => void }[] = []
  const leaving = new Fragmenter(10, (piece, then) => written.push({ piece, then }))
  leaving.add(new Uint8Array(25))
  leaving.add(new Uint8Array(5))
  for (let at = 0; at < 4; at++) {
    expect(written).toHaveLength(at + 1)
    written[at]?.then()
  }
  expect(written.map(({ piece }) => [piece.at, piece.bytes.length, piece.of])).toEqual([
    [0, 10, 25],
    [10, 10, 25],
    [20, 5, 25],
    [0, 5, 5],
  ])
  expect(leaving.bytes).toBe(0)
})

test('[MS18] when a link breaks, its unfinished message is lost', () => {
  const written: ((error?: Error) => void)[] = []
  const leaving = new Fragmenter(10, (_, then) => written.push(then))
  leaving.add(new Uint8Array(25))
  leaving.add(new Uint8Array(5))
  written[0]?.(new Error('closed'))
  expect([written.length, leaving.bytes]).toEqual([1, 0])
  const arriving = new Reassembler(100)
  expect(() => arriving.add({ at: 10, of: 25, bytes: new Uint8Array(10) })).toThrow(FrameError)
})

test('[MS18] a piece is refused if it does not follow the previous one, or if its message is too long', () => {
  const piece = (at: number, of: number, length = 10) => ({ at, of, bytes: new Uint8Array(length) })
  for (const wrong of [piece(20, 30), piece(0, 101), piece(10, 31), piece(10, 30, 21)]) {
    const arriving = new Reassembler(100)
    expect(arriving.add(piece(0, 30))).toBeUndefined()
    expect(() => arriving.add(wrong)).toThrow(FrameError)
  }
  const arriving = new Reassembler(100)
  arriving.add(piece(0, 30))
  expect(arriving.add(piece(0, 10))).toHaveLength(10)
})

test('[MS11] the queue of pieces has a separate bound', async () => {
  const [a, b] = await connected({ limits: { ...limits, queueBytes: 1_500_000 } }, { limits })
  const beyond = long()
  a.mesh.transmit(n2, [long(), long(), envelope(n1, n2, 'small')])
  a.mesh.transmit(n2, [beyond, envelope(n1, n2, 'small too')])
  expect([a.lost, a.reasons]).toEqual([[beyond], ['unreachable']])
  await until(() => b.received.length === 4, 'the others arrived')
  expect(a.link(n2)).toMatchObject({ sent: 4, dropped: 1 })
})

test('[MS19] only the message that can never be sent is dropped, and the drop is reported', async () => {
  const [a, b] = await connected({ limits }, { limits })
  const never = [long(2_000_000), envelope(n1, n2, { symbol: Symbol('no') })]
  a.mesh.transmit(n2, [envelope(n1, n2, 1), ...never, envelope(n1, n2, 2)])
  await until(() => b.received.length === 2, 'the others arrived')
  expect(a.lost).toEqual(never)
  expect(a.reasons).toEqual(['cannot be sent', 'cannot be sent'])
  expect(a.logged.filter(line => line.includes('cannot be sent'))).toHaveLength(2)
})
