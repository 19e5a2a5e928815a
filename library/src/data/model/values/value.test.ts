import { expect, onTestFinished, test, vi } from 'vitest'
import { copyValue } from './value.ts'

test('a date stays a date after a mock has replaced the global class', () => {
  const date = new Date(5)
  vi.stubGlobal('Date', class extends Date {})
  onTestFinished(() => void vi.unstubAllGlobals())
  expect(JSON.stringify(copyValue({ at: [date] }))).toBe('{"at":["1970-01-01T00:00:00.005Z"]}')
})

test('a copy shares no object, omits undefined fields, and keeps a field named __proto__ as data', () => {
  const value = { ...JSON.parse('{"__proto__":{"a":1}}'), gone: undefined, list: [{ at: new Date(5) }] }
  const copy = copyValue(value) as typeof value
  expect(Object.keys(copy)).toEqual(['__proto__', 'list'])
  expect(Object.getPrototypeOf(copy)).toBe(Object.prototype)
  expect(copy.list).toEqual(value.list)
  expect(copy.list[0].at).not.toBe(value.list[0].at)
})
