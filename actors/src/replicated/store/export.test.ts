import { decode, encode } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { backupEdits } from './export.ts'

test('[BU43] dropped and unfinished indexes are omitted, with their cursors', () => {
  const ready = { id: 10, backfill: null }
  const catalog = encode({
    nextId: 11,
    entries: [ready, { id: 2, backfill: { from: 'erased' } }],
    dropped: [1],
  })
  const { lcatalog, ...others } = backupEdits(catalog, {})
  expect(decode(lcatalog?.(catalog) as Uint8Array)).toEqual({ nextId: 11, entries: [ready], dropped: [] })
  expect(Object.keys(others).filter(prefix => others[prefix]?.(catalog) === undefined)).toEqual([
    'l1:',
    'l2:',
  ])
})
