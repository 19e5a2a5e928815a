import { mkdtempSync, rmSync, utimesSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { isConverting, markConversion, unmarkConversion } from './conversion-marker.ts'

test('[LV11] a conversion counts only while it makes progress', () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-marker-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const stall = () => utimesSync(join(folder, 'node.db.converting'), 0, 0)
  const states = [markConversion, stall, markConversion, unmarkConversion].map(step => {
    step(folder)
    return isConverting(folder)
  })
  expect(states).toEqual([true, false, true, false])
})
