/** The short form of every stage of `pnpm test:chaos`. */
import { test } from 'vitest'
import { stages } from '../chaos/stages.ts'
import { reseed } from '../seed.ts'

test.for(stages)('$name: $summary', stage => {
  reseed(stage.name)
  return stage.run(stage.short, () => undefined)
})
