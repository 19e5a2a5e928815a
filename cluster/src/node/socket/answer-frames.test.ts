import { decode } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import type { WebSocket } from 'ws'
import { smallBytes } from '../backpressure/byte-budget.ts'
import { ClientMemory } from '../backpressure/memory.ts'
import { AnswerFrames } from './answer-frames.ts'

test.each([
  [0, [256, 44]],
  [smallBytes, [64, 64, 64, 64, 44]],
])('300 answers of a turn with %i bytes each leave in order, in frames of %j', async (bytes, sizes) => {
  const sent: [number][][] = []
  const socket = {
    OPEN: 1,
    readyState: 1,
    send: (frame: Uint8Array) => sent.push(decode(frame) as [number][]),
  }
  const frames = new AnswerFrames(socket as unknown as WebSocket, new ClientMemory().pace, () => undefined)
  const numbers = Array.from({ length: 300 }, (_, number) => number)
  for (const number of numbers) frames.add(number, 'answer', bytes)
  await Promise.resolve()
  expect(sent.map(({ length }) => length)).toEqual(sizes)
  expect(sent.flat().map(([number]) => number)).toEqual(numbers)
})
