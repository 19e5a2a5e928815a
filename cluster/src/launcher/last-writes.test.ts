import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { shutdownWarnings, uploadAllowanceMs } from './last-writes.ts'

test('[BU88] a corrupt record does not prevent a stop', () => {
  const data = mkdtempSync(`${tmpdir()}/synod-last-writes-`)
  onTestFinished(() => rmSync(data, { recursive: true }))
  mkdirSync(`${data}/n1`)
  writeFileSync(`${data}/n1/backup-head.json`, '[')
  expect(uploadAllowanceMs(data)).toBeGreaterThan(0)
  expect(shutdownWarnings(data)).toEqual([expect.stringContaining('cannot read')])
})
