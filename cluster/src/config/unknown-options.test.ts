import { expect, test } from 'vitest'
import { optionCheck } from './unknown-options.ts'

const names = { delayMs: true, timeoutMs: true, maxAttempts: true, at: true, undo: true } as const
const check = optionCheck<typeof names>('run', names, { compensate: 'undo' })

test.each([
  ['delay', 'did you mean delayMs?'],
  ['max_attemps', 'did you mean maxAttempts?'],
  ['compensate', 'did you mean undo?'],
  ['constructor', 'use delayMs, timeoutMs, maxAttempts, at, undo'],
])('[AP110] the option %s is rejected: %s', (name, remedy) => {
  expect(() => check({ ...names, [name]: 1 })).toThrow(`run has no option ${name}: ${remedy}`)
})

test('[AP110] options are absent or an object', () => {
  for (const options of [undefined, {}, names]) expect(() => check(options)).not.toThrow()
  for (const options of [null, 'text', 5]) expect(() => check(options)).toThrow('run: use { delayMs,')
})

test('[AP110] the message is one short line, whatever the name is', () => {
  expect(() => check({ ['a\n'.repeat(1_000)]: 1 })).toThrow(/^.{0,300}undo$/)
})
