/** Only the `upgrade/` folders know the releases that a rolling upgrade no longer spans. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterVersions } from '@synod/runtime/host'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '..', '..')
const sources = globSync('{runtime,actors,cluster,library,cli,dashboard}/**/*.{ts,tsx}', {
  cwd: root,
  exclude: ['**/node_modules/**', '**/*.{test,fixture}.*'],
})

test('the code supports two releases', () => {
  expect(clusterVersions).toHaveLength(2)
})

test('no source file outside an upgrade folder names an older release', () => {
  const oldestMinor = Number(clusterVersions[0]?.release.split('.')[1])
  const namesOlderRelease = (file: string): boolean =>
    [...readFileSync(join(root, file), 'utf8').matchAll(/(?<![\d.])0\.([1-9]\d*)\.0(?!\.?\d)/g)].some(
      ([, minor]) => Number(minor) < oldestMinor,
    )
  const naming = sources.filter(namesOlderRelease)
  expect(naming).toContain('runtime/src/upgrade/older-versions.ts')
  expect(naming.filter(file => !file.includes('/upgrade/'))).toEqual([])
})
