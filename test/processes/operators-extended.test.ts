/** The fixed sequence of the full suite (../operators/README.md). */
import { test } from 'vitest'
import { formatSteps } from '../operators/model.ts'
import { runSequence, testTimeoutMsOf } from '../operators/run-sequence.ts'
import { extendedSequence as steps } from '../operators/sequences.ts'

test(`${formatSteps(steps)}`, () => runSequence(steps), testTimeoutMsOf(steps))
