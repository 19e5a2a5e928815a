import fc from 'fast-check'
import { expect, test } from 'vitest'
import { ownText, txId, txKey } from './rows.ts'

test('[EO1] a key names its session and sequence number, whatever was requested before', () => {
  const session = fc.oneof(
    fc.string({ unit: 'binary' }),
    fc.constantFrom('', ':', 'a:', 'a:1', '\ud800', 'c.1', 'c.2'),
  )
  const id = fc.record({ session, sequence: fc.maxSafeNat() })
  fc.assert(
    fc.property(fc.array(id, { minLength: 1, maxLength: 20 }), ids => {
      for (const one of ids) {
        expect(txId(txKey(one))).toEqual(one)
        expect(ownText(txKey(one))).toBe(txKey(one))
      }
    }),
  )
})

test('[EO1] sessions keep their names even if there are more than the cache holds', () => {
  for (let round = 0; round < 2; round++) {
    for (let at = 0; at < 1_500; at++)
      expect(txId(`session${at}:7`)).toEqual({ session: `session${at}`, sequence: 7 })
  }
})

test('ids and their keys agree, whichever came before', () => {
  const sessions = ['s', 's:1', 'ts', 's1', '', 'é']
  const sequences = [0, 1, 7, 2_049, 4_097, 10 ** 15 - 1, 10 ** 15, Number.MAX_SAFE_INTEGER]
  const ids = sessions.flatMap(session => sequences.map(sequence => ({ session, sequence })))
  for (const before of ids) {
    for (const id of ids) {
      txId(txKey(before))
      expect(txKey(id)).toBe(`${id.session}:${id.sequence}`)
      expect(txId(txKey(id))).toEqual(id)
    }
  }
})
