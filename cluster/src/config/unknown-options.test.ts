import { beforeEach, expect, test, vi } from 'vitest'
import { warnOnUnknownOptions } from './unknown-options.ts'

const names = { delayMs: true, timeoutMs: true, maxAttempts: true, at: true, undo: true } as const
const newCheck = () => warnOnUnknownOptions<typeof names>('run', names, { compensate: 'undo' })
let lines: string[] = []

beforeEach(() => {
  lines = []
  const spy = vi.spyOn(console, 'warn').mockImplementation(line => void lines.push(line))
  return () => spy.mockRestore()
})

test.each([
  ['delay', 'did you mean "delayMs"?'],
  ['timeout', 'did you mean "timeoutMs"?'],
  ['max_attemps', 'did you mean "maxAttempts"?'],
  ['compensate', 'did you mean "undo"?'],
  ['constructor', 'known: delayMs, timeoutMs, maxAttempts, at, undo'],
])('[AP110] the option %s is reported once: %s', (name, hint) => {
  const check = newCheck()
  for (const options of [undefined, null, 'text', [1], names, { [name]: 1 }, { [name]: 2 }]) check(options)
  expect(lines).toEqual([`synod: [SYNOD_UNKNOWN_OPTION] run ignores the unknown option "${name}"; ${hint}`])
})

test('[AP110] the output is bounded, however many and long the names are', () => {
  const check = newCheck()
  for (let index = 0; index < 300; index++) check({ [String(index).padEnd(1_000, 'x')]: 1 })
  expect(lines).toHaveLength(100)
  expect(lines.at(-1)).toMatch(/^.{0,300}not reported\)$/)
})
