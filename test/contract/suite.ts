/** Declares a test for each case in each variant. */
import { afterAll, beforeAll, describe, test } from 'vitest'
import { Deployment } from './deployment.ts'
import { nameOf, type Variant } from './matrix.ts'
import { buildProgram } from './program.ts'
import { raisedTimeouts } from './timeouts.ts'

const concurrentDeployments = 2

export async function describeContract(
  rules: string,
  variants: readonly Variant[],
  { withSlowCases }: { readonly withSlowCases: boolean },
): Promise<void> {
  const program = await buildProgram(raisedTimeouts)
  afterAll(program.remove)
  const host = program.start('bundle')
  const titles = await host
    .request<string[]>('titles', withSlowCases)
    .finally(host.kill)
    .catch((cause: unknown) => {
      throw new Error(`the cases did not load: ${host.output()}`, { cause })
    })
  const running = new Set<Promise<void>>()
  for (const variant of variants) {
    describe.concurrent(`${rules} ${nameOf(variant)}`, () => {
      const stopped = Promise.withResolvers<void>()
      let deployment: Deployment
      beforeAll(async () => {
        while (running.size >= concurrentDeployments) await Promise.race(running)
        running.add(stopped.promise)
        deployment = new Deployment(program, variant)
      })
      afterAll(async () => {
        running.delete(stopped.promise)
        stopped.resolve()
        await deployment.stop()
      })
      for (const title of titles) test(title, () => deployment.run(title))
    })
  }
}
