/** One sequence of operator actions (../operators/README.md): the fixed one, or that of a replay command. */
import { test } from 'vitest'
import { formatSteps, parseSteps } from '../operators/model.ts'
import { runSequence, testTimeoutMsOf } from '../operators/run-sequence.ts'
import { fixedSequence } from '../operators/sequences.ts'

const replayed = process.env.SYNOD_TEST_STEPS
const steps = replayed ? parseSteps(replayed) : fixedSequence

test(`${formatSteps(steps)}`, () => runSequence(steps), testTimeoutMsOf(steps))
