import { Refused, storageFull } from '@synod/cluster/client/errors.ts'
import { expect, test } from 'vitest'
import { isStorageFull } from './storage-pause.ts'

test('[AP16] full storage is recognized by its field, whatever the message says', () => {
  const full = storageFull('n1 is full')
  expect(full).toMatchObject({ name: 'Refused', code: 'SYNOD_REFUSED', reason: 'tooLarge' })
  expect(isStorageFull(new Refused('tooLarge', 0, full.message))).toBe(false)
  full.message = 'reworded by an application'
  expect(isStorageFull(full)).toBe(true)
})
