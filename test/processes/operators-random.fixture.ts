/** Random sequences of operator actions (../operators/README.md). */
import { test } from 'vitest'
import { formatSteps } from '../operators/model.ts'
import { runSequence } from '../operators/run-sequence.ts'
import { drawSequences } from '../operators/sequences.ts'
import { testSeed } from '../seed.ts'

const parts = 3

/** Declares every third sequence. Each third has its own file, and so runs in its own part of the stage. */
export function testRandomSequences(part: 1 | 2 | 3): void {
  for (const [index, steps] of drawSequences(testSeed).entries()) {
    if (index % parts === part - 1)
      test.concurrent(`sequence ${index + 1}: ${formatSteps(steps)}`, () => runSequence(steps))
  }
}
