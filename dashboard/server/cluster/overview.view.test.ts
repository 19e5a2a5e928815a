import type { Overview } from '@synod/cli/overview'
import { expect, test } from 'vitest'
import { overview } from './overview.view.ts'

test('a live overview is read again even if it is old, and that of a past moment is not', () => {
  const old = { atMs: Date.now() - 60_000 } as Overview
  expect(overview.isFinal?.(old, {})).toBe(false)
  expect(overview.isFinal?.(old, { at: old.atMs })).toBe(true)
  expect(overview.isFinal?.({ ...old, recorded: { fromMs: 0, toMs: old.atMs } }, {})).toBe(true)
})
