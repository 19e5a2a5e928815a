import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Semaphore, type Waiter } from './semaphore.ts'

const steps = fc.array(
  fc.record({
    action: fc.constantFrom('add', 'add', 'release', 'cancel'),
    size: fc.nat(10),
    rank: fc.nat(2),
  }),
  { maxLength: 60, size: 'max' },
)

test('a semaphore admits like a sorted list', () => {
  fc.assert(
    fc.property(steps, list => {
      const [held, expected]: [typeof list, typeof list] = [[], []]
      let queue: typeof list = []
      const waiters: Waiter<(typeof list)[number]>[] = []
      const semaphore: Semaphore<(typeof list)[number]> = new Semaphore({
        weightOf: ({ size }) => size,
        fits: weight => semaphore.weight + weight <= 10,
        onAdmitted: item => held.push(item),
      })
      const used = () => expected.reduce((sum, { size }) => sum + size, 0)
      for (const step of list) {
        if (step.action === 'add') {
          if (semaphore.tryAcquire(step.size)) held.push(step)
          else waiters.push(semaphore.enqueue(step, step.rank))
          queue = [...queue, step].sort((a, b) => a.rank - b.rank)
        } else if (step.action === 'cancel') {
          semaphore.cancel(waiters[step.size])
          queue = queue.filter(item => item !== waiters[step.size]?.item)
        } else if (expected.shift()) semaphore.release(held.shift()?.size)
        if (step.action !== 'release') semaphore.admit()
        while (queue[0] && used() + queue[0].size <= 10) expected.push(...queue.splice(0, 1))
        expect(held).toEqual(expected)
        expect(semaphore).toMatchObject({ holders: expected.length, weight: used(), waiting: queue.length })
      }
    }),
    { numRuns: 50 },
  )
})
