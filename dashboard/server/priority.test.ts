import { spawn } from 'node:child_process'
import { getPriority, setPriority } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { lowerPriority } from './priority.ts'

test('the priority of a process is lowered, and never raised', () => {
  const child = spawn('cat')
  onTestFinished(() => void child.kill())
  const pid = Number(child.pid)
  lowerPriority(pid)
  expect(getPriority(pid)).toBeGreaterThanOrEqual(10)
  setPriority(pid, 19)
  lowerPriority(pid)
  expect(getPriority(pid)).toBe(19)
})
