import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { buildInputs } from './inputs.ts'

test.each([
  ['cluster/src/node/main.ts', true],
  ['cluster/package.json', true],
  ['tsconfig.json', true],
  ['test/contract/patches.ts', true],
  ['pnpm-lock.yaml', true],
  ['cluster/src/node/main.test.ts', false],
  ['README.md', false],
])('an edit of %s renews the build: %s', (file, isRenewed) => {
  const root = mkdtempSync(join(tmpdir(), 'synod-inputs-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  mkdirSync(dirname(join(root, file)), { recursive: true })
  const [before, after] = ['a', 'b'].map(content => {
    writeFileSync(join(root, file), content)
    return buildInputs(root).name
  })
  expect(before !== after).toBe(isRenewed)
})
