import { rmSync } from 'node:fs'
import { test } from 'vitest'
import { Deployment } from '../deployment.ts'
import { webVariant } from '../matrix.ts'
import { unscopedClaims } from '../planted-bugs.ts'
import { buildProgram } from '../program.ts'
import { raisedTimeouts } from '../timeouts.ts'

const titles = [
  'transactions: several processes share a hot actor',
  'store: contended transactions of two processes are serializable',
]

test.concurrent.for([
  { token: 'scoped', outcome: 'the case hangs' },
  { token: 'operator', outcome: 'the case passes' },
] as const)(
  'with unscoped claims and the $token token, $outcome',
  async ({ token, outcome }, { expect, onTestFinished }) => {
    const program = await buildProgram([...raisedTimeouts, unscopedClaims])
    const deployment = new Deployment(program, { ...webVariant, token })
    onTestFinished(async () => {
      await deployment.stop()
      rmSync(deployment.folder, { recursive: true, force: true })
      program.remove()
    })
    const outcomes = await Promise.all(
      titles.map(title => deployment.run(title).then(() => 'the case passes', String)),
    )
    expect(outcomes).toEqual(titles.map(() => expect.stringContaining(outcome)))
  },
)
