import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { encode, encodeUnshared } from '../codec.ts'
import { disposableCopy } from '../disposable.ts'
import { freeWhenWritten, SocketReads } from './large-frames.ts'
import { connected, envelope, n1, n2, until } from './mesh.fixture.ts'

test('[MS53] queued frames of mixed sizes arrive intact, and their messages can be sent again', async () => {
  const [a, b] = await connected()
  const sizes = [1 << 20, 1 << 20, 10, 140_000, 60_000, 3 << 20, 1, 500_000, 20_000]
  const messages = sizes.map(size => randomBytes(size))
  for (const [sender, receiver, from, to] of [
    [a, b, n1, n2],
    [b, a, n2, n1],
  ] as const) {
    for (const message of messages) sender.mesh.transmit(to, [envelope(from, to, message)])
    await until(() => receiver.received.length === sizes.length, 'all arrived')
    const received = receiver.received.map(({ envelope }) => envelope.message as Uint8Array)
    expect(received.map((bytes, at) => messages[at]?.equals(bytes) && bytes.length)).toEqual(sizes)
  }
})

test('[MS53] only the disposable fields of a sent message are freed', async () => {
  const [a, b] = await connected()
  const kept = randomBytes(200_000)
  const message = { kept, copy: disposableCopy(kept) }
  a.mesh.transmit(n2, [envelope(n1, n2, message)])
  await until(() => b.received.length === 1, 'it arrived')
  expect([kept.length, message.copy.length]).toEqual([200_000, 0])
  const received = b.received[0]?.envelope.message as typeof message
  expect(kept.equals(received.copy)).toBe(true)
})

test('[MS53] a written frame is freed, and no other encoded value', () => {
  const [before, frame, after] = [encode('a'), encodeUnshared(Buffer.alloc(200_000)), encode('b')]
  freeWhenWritten(frame)(new Error('closed'))
  expect(frame.length).toBeGreaterThan(200_000)
  freeWhenWritten(frame)()
  expect([before.length, frame.length, after.length]).toEqual([2, 0, 2])
})

test('[MS53] a decoded frame is freed with its reads, except the last', () => {
  const reads = new SocketReads()
  const parts = Array.from({ length: 3 }, () => new Uint8Array(65_536))
  for (const part of parts) reads.add(part)
  const frame = Buffer.concat(parts, 150_000)
  reads.release(frame)
  expect([frame, ...parts].map(({ length }) => length)).toEqual([0, 0, 0, 65_536])
})
