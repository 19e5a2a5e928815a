/**
 * Sequences with small disks, slow links and a low descriptor limit (../operators/README.md), or that of a replay
 * command.
 */
import { test } from 'vitest'
import { formatSteps, parseSteps } from '../operators/model.ts'
import { runSequence, testTimeoutMsOf } from '../operators/run-sequence.ts'
import { constrainedSequences } from '../operators/sequences.ts'

const replayed = process.env.SYNOD_TEST_STEPS

for (const steps of replayed ? [parseSteps(replayed)] : constrainedSequences)
  test(`${formatSteps(steps)}`, () => runSequence(steps, { isConstrained: true }), testTimeoutMsOf(steps))
