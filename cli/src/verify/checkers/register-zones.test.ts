import { expect, it } from 'vitest'
import type { RegisterStep } from './register-model.ts'
import { contradictedAt } from './register-zones.ts'

const values = 10
function step(
  effect: RegisterStep['effect'],
  from: number,
  to: number,
  call: number,
  end: number,
): RegisterStep {
  return {
    effect,
    from,
    to,
    call,
    return: end,
    operation: { client: '', key: '', op: 'get', call, outcome: 'ok' },
  }
}
const read = (value: number, call: number, end: number) => step('read', value, value, call, end)
const write = (value: number, call: number, end: number) => step('write', value, value, call, end)

it('finds a stale read, a write between two reads, and a refusal of the held value', () => {
  const held = [write(1, 0, 1), read(1, 10, 11)]
  expect(contradictedAt(held, 0, values)).toBe(Infinity)
  expect(contradictedAt([...held, write(2, 3, 4)], 0, values)).toBe(11)
  expect(contradictedAt([...held, write(2, 3, 10)], 0, values)).toBe(Infinity)
  expect(contradictedAt([...held, read(0, 2, 3)], 0, values)).toBe(3)
  expect(contradictedAt([...held, step('refuse', 1, 1, 3, 4)], 0, values)).toBe(11)
  expect(contradictedAt([...held, step('refuse', 2, 2, 3, 4)], 0, values)).toBe(Infinity)
  expect(contradictedAt([...held, step('swap', 1, 2, 3, 4)], 0, values)).toBe(11)
})

it('finds a value that nobody wrote, and a value that was read before it was written', () => {
  expect(contradictedAt([read(5, 0, 1)], 0, values)).toBe(1)
  expect(contradictedAt([read(5, 0, 1), write(5, 2, 3), read(5, 4, 5)], 0, values)).toBe(Infinity)
  expect(contradictedAt([read(5, 0, 1), write(5, 2, 9), write(6, 1.2, 1.5)], 0, values)).toBe(1.5)
})

it('concludes nothing from a value that two operations may have written', () => {
  const twice = [write(1, 0, 1), read(1, 10, 11), write(2, 3, 4), write(1, 5, Infinity)]
  expect(contradictedAt(twice, 0, values)).toBe(Infinity)
  expect(contradictedAt(twice.slice(0, 3), 1, values)).toBe(Infinity)
})

it('stretches that touch at one instant are no contradiction', () => {
  // 1 is read from the instant at which the write of 2 has returned. Both happen then, the read first.
  const touching = [write(1, 0, 1), read(1, 5, 6), write(2, 4, 5), read(2, 8, 9)]
  expect(contradictedAt(touching, 0, values)).toBe(Infinity)
  const apart = [write(1, 0, 1), read(1, 5.5, 6), write(2, 4, 5), read(2, 8, 9)]
  expect(contradictedAt(apart, 0, values)).toBe(6)
})
