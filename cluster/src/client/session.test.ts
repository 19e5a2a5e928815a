import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Session } from './session.ts'

test('a request names the lowest number without an answer, in whatever order the others end', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), fc.nat()), { minLength: 30 }), steps => {
      const session = new Session('s')
      const open: number[] = []
      for (const [ends, pick] of steps) {
        const id = session.next()
        expect(session.firstIncomplete).toBe(open[0] ?? id.sequence)
        if (ends && open.length > 0) {
          const [sequence = 0] = open.splice(pick % open.length, 1)
          session.end({ session: 's', sequence })
        } else {
          session.begin(id)
          open.push(id.sequence)
        }
      }
    }),
  )
})
