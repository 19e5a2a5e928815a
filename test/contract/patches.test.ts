import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { root } from '../runner/stage.ts'
import { applyPatches } from './patches.ts'
import { unscopedClaims } from './planted-bugs.ts'
import { raisedTimeouts } from './timeouts.ts'

const patches = [...raisedTimeouts, unscopedClaims]

test.each([...new Set(patches.map(({ file }) => file))])('the patches of %s apply', file => {
  const path = join(root, file)
  const source = readFileSync(path, 'utf8')
  expect(applyPatches(patches, path, source)).not.toBe(source)
})

test.each(['const otherMs = 1', 'const lateMs = 1; { const lateMs = 2 }'])('a patch rejects %j', source => {
  const path = join(root, 'library/src/data/timers/timer-scheduler.ts')
  expect(() => applyPatches(patches, path, source)).toThrow(/[02] matches of .*lateMs/)
})
