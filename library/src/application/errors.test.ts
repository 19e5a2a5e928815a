import { readFileSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import * as synod from '../index.ts'

const classesOf = (library: object) =>
  Object.entries(library).filter(([, value]) => value.prototype instanceof Error)

const constructorArguments: Record<string, unknown[]> = {
  IncompleteResult: ['users', [], 'remedy'],
  RetryAfter: [1_000],
  StepFailed: ['charge#1', { name: 'Error', message: 'message' }, false],
}

test('[AP93] each error class has a documented code, and is recognized by a second copy', async () => {
  vi.resetModules()
  const copy = await import('../index.ts')
  expect(copy.SynodError).not.toBe(synod.SynodError)
  const page = readFileSync(new URL('../../../docs/reference/errors.md', import.meta.url), 'utf8')
  for (const [name, Class] of classesOf(synod)) {
    const error = new Class(...(constructorArguments[name] ?? ['message']))
    expect(page).toMatch(new RegExp(`\`${name}\`\\S* +\\| \`${error.code}\``))
    for (const [other, Other] of classesOf(copy)) {
      const isBase =
        other === 'SynodError' ||
        Object.prototype.isPrototypeOf.call(Reflect.get(synod, other).prototype, error)
      expect(error instanceof Other, `${name} instanceof ${other}`).toBe(isBase)
    }
  }
})

test('[AP93] subclasses of an application match only their own instances', () => {
  class Declined extends synod.Impossible {}
  expect(new Declined('no')).toBeInstanceOf(synod.Impossible)
  expect(new synod.Impossible('no')).not.toBeInstanceOf(Declined)
  expect([null, 'text', new Error('no')].some(value => value instanceof synod.SynodError)).toBe(false)
})

test.each([
  ['SYNOD_USAGE', TypeError, async () => synod.saga({ type: 'empty', steps: {} })],
  ['SYNOD_OUT_OF_RANGE', RangeError, () => synod.simulate({ actors: [], seeds: 0 }, async () => {})],
  ['SYNOD_OPERATION_FAILED', Error, () => synod.join({ actors: [], data: import.meta.filename })],
])('[AP93] an error with the code %s keeps its built-in class', async (code, Class, fail) => {
  const error = await fail().catch(thrown => thrown)
  expect([error.code, error instanceof Class, error instanceof synod.SynodError]).toEqual([code, true, true])
})
