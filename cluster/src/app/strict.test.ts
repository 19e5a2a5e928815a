import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseSync } from 'rolldown/utils'
import { expect, expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import * as synod from './index.ts'
import * as strict from './strict.ts'

const read = (file: string): string => readFileSync(join(import.meta.dirname, file), 'utf8')

/** Exported name → declared name, including types. `export *` has the name null. */
function exportsOf(file: string): Map<string | null, string | null> {
  const entries = parseSync(file, read(file)).module.staticExports.flatMap(({ entries }) => entries)
  return new Map(entries.map(({ exportName, importName }) => [exportName.name, importName.name]))
}

const counter = { type: 'counters', state: () => ({ n: 0 }), on: { read: ({ n }: { n: number }) => n } }
const run = async (): Promise<number> => 1

test('[AP200] both entry points have the same names, and share everything that has no default', () => {
  expect(Object.keys(strict).sort()).toEqual(Object.keys(synod).sort())
  const released = exportsOf('index.ts')
  expect([...exportsOf('strict.ts').keys()].filter(name => !released.has(name))).toEqual([null])
  const replaced = Object.entries(strict).filter(([name, value]) => value !== Reflect.get(synod, name))
  expect(replaced.map(([name]) => name).sort()).toEqual([
    'actor',
    'job',
    'mutation',
    'query',
    'saga',
    'serve',
    'simulate',
    'workflow',
  ])
})

test('[AP201] every extended interface is exported under its plain name', () => {
  const declared = globSync('**/*.ts', { cwd: import.meta.dirname })
    .flatMap(file => read(file).match(/(?<=^export interface Extended)\w+/gm) ?? [])
    .sort()
  const exported = [...exportsOf('strict.ts')].filter(([name, own]) => own === `Extended${name}`)
  expect(exported.map(([name]) => name).sort()).toEqual(declared)
  expectTypeOf(strict.join).returns.resolves.toExtend<synod.Joined & strict.Application>()
  expectTypeOf(strict.connect).returns.resolves.toExtend<synod.Connected & strict.Application>()
  expectTypeOf<synod.Application['schedules']>().not.toHaveProperty('status')
})

test('[AP200] a definition equals that of synod with the single options', () => {
  expect(strict.actor(counter)).toEqual(
    synod.actor({ ...counter, alwaysStore: true, explicitRanges: true, completeResults: true }),
  )
  const exclusive = { type: 'a', exclusiveAttempts: true, exclusiveDebounce: true }
  const { specs } = synod.job({ type: 'a', run, maxAttempts: 20 })
  expect(strict.job({ type: 'a', run })).toMatchObject({ ...exclusive, specs })
  const steps = { first: { call: run } }
  expect(strict.saga({ type: 'a', steps })).toEqual(synod.saga({ ...exclusive, steps }))
  expect(strict.workflow({ type: 'a', run })).toEqual(
    synod.workflow({ ...exclusive, run, unwindOnCancel: true }),
  )
})

test('[AP200] an explicit value wins, and undefined counts as absent', () => {
  expect(strict.actor({ ...counter, alwaysStore: false }).definition.alwaysStore).toBe(false)
  const attempts = [3, undefined, Number.POSITIVE_INFINITY].map(maxAttempts =>
    strict.job(Object.freeze({ type: 'a', run, maxAttempts })),
  )
  expect(attempts.map(({ specs }) => specs[0]?.maxAttempts)).toEqual([3, 20, undefined])
})

test('[AP200] the functions accept and reject the same definitions, and infer the same types', () => {
  class Mail {
    readonly type = 'mails'
    run(): void {}
  }
  expect(strict.job(new Mail()).type).toBe('mails')
  expect(() => strict.job(undefined as never)).toThrow('actor type undefined')
  expect(() => strict.workflow({ type: 'a', run, unwindOnCancel: null as never })).toThrow('true or false')
  const Typed = strict.job({ type: 'a', args: z.object({ n: z.number() }), run: ({ n }) => n })
  expectTypeOf(Typed).toEqualTypeOf<strict.Job<{ n: number }, number>>()
})

test('[AP200, AP202] a simulation mixes definitions and lists, and fails on a background error', async () => {
  const [Strict, Plain] = [strict.job({ type: 'a', run }), synod.job({ type: 'b', run })]
  const Broken = synod.workflow({ type: 'c', run: async () => (undefined as unknown as string).length })
  const options = { actors: [], runs: [Strict, Plain, Broken], sagas: [Plain], faults: false }
  const simulation = strict.simulate(options, async app => {
    expect([await app.run(Strict, 'a'), await app.run(Plain, 'a')]).toEqual([1, 1])
    expect(await app.schedules.status(Strict)).toBeUndefined()
    await app.run(Broken, 'a').catch(() => undefined)
  })
  await expect(simulation).rejects.toMatchObject({ code: 'SYNOD_SIMULATION_FAILED' })
})
