/** The sequence of the CI suite can fail (../operators/README.md). */
import { rmSync } from 'node:fs'
import { assert, expect, test } from 'vitest'
import { sourceProgram } from '../build/programs.ts'
import { formatSteps } from '../operators/model.ts'
import { runSequence, SequenceFailure } from '../operators/run-sequence.ts'
import { fixedSequence } from '../operators/sequences.ts'

test('the fixed sequence finds a node that waits for a replaced founder', async () => {
  const env = { NODE_OPTIONS: `--import=${new URL('../operators/planted-bug.ts', import.meta.url)}` }
  // The bug is planted while a source file is loaded.
  const program = sourceProgram('cli')
  const failure = await runSequence(fixedSequence, { env, program }).catch((error: unknown) => error)
  assert(failure instanceof SequenceFailure, 'the planted bug was not found')
  expect(failure.message).toMatch(/^step \d \(emptyDisk n1\) failed with seed \d+: .*n1 has lost its data/)
  expect(failure.message).toContain(`replay: SYNOD_TEST_STEPS='${formatSteps(fixedSequence)}'`)
  for (const folder of failure.folders) rmSync(folder, { recursive: true })
})
