import { expect, expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import { actor, type Job, job, mutation, saga, simulate, workflow } from '../index.ts'

const run = async () => 1

test('[AP200] a job ends after 20 attempts, unless it sets another limit', () => {
  const jobs = [3, undefined, Number.POSITIVE_INFINITY].map(maxAttempts =>
    job(Object.freeze({ type: 'a', run, maxAttempts })),
  )
  expect(jobs.map(({ specs }) => specs[0]?.maxAttempts)).toEqual([3, 20, undefined])
})

test('[AP200] attempts are exclusive, and mutations are ordered', () => {
  const steps = { first: { call: run } }
  for (const defined of [job({ type: 'a', run }), saga({ type: 'a', steps }), workflow({ type: 'a', run })])
    expect(defined.exclusiveAttempts).toBe(true)
  expect(mutation({ run }).ordered).toBe(true)
})

test('[AP200] an actor that returns to its initial state stays stored', () => {
  const on = { set: (state: { cents: number }, cents: number) => void Object.assign(state, { cents }) }
  const Account = actor({ type: 'accounts', state: () => ({ cents: 100 }), on })
  return simulate({ actors: [Account], faults: false }, async app => {
    await app.get(Account, 'a').set(100)
    expect(await app.exists(Account, 'a')).toBe(true)
  })
})

test('[AP200] a definition can be an instance of a class, and its schema gives its types', () => {
  class Mail {
    readonly type = 'mails'
    run(): void {}
  }
  expect(job(new Mail()).type).toBe('mails')
  const Typed = job({ type: 'a', args: z.object({ n: z.number() }), run: ({ n }) => n })
  expectTypeOf(Typed).toEqualTypeOf<Job<{ n: number }, number>>()
})

test('[AP200] a simulation fails on a background error', async () => {
  const Broken = workflow({ type: 'a', run: async () => (undefined as unknown as string).length })
  const simulation = simulate({ actors: [], runs: [Broken], faults: false }, app =>
    Promise.allSettled([app.run(Broken, 'a')]),
  )
  await expect(simulation).rejects.toMatchObject({ code: 'SYNOD_SIMULATION_FAILED' })
})
