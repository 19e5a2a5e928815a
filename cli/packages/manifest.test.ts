import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'

const require = createRequire(new URL('../../package.json', import.meta.url))

test('tools can read the manifest through the package name', () => {
  expect(require('synod/package.json').name).toBe('synod')
})

test('TypeScript 5 with module commonjs, which ignores exports, finds the same declarations', () => {
  const { exports, types, typesVersions } = require('./package.json')
  expect(types).toBe(exports['.'].types)
  for (const name of ['strict', 'client', 'browser', 'react', 'better-auth', 'playwright'])
    expect(typesVersions['*'][name]).toEqual([exports[`./${name}`].types])
})

test.each(['react', 'better-auth', '@playwright/test'])(
  'the package installs without %s, and beside any version of it',
  name => {
    const { peerDependencies, peerDependenciesMeta } = require('./package.json')
    // npm rejects a version outside the range even for an optional peer. Only `*` also accepts prereleases.
    expect(peerDependencies[name]).toBe('*')
    expect(peerDependenciesMeta[name]).toEqual({ optional: true })
  },
)

test.each(['react', 'better-auth', '@playwright/test'])('the manual names the tested version of %s', name => {
  const manual = readFileSync(new URL('../../docs/reference/compatibility.md', import.meta.url), 'utf8')
  const [, , , , tested] =
    manual
      .split('\n')
      .find(row => row.includes(`| \`${name}\``))
      ?.split('|') ?? []
  expect(require('./library/package.json').devDependencies[name]).toContain(`${tested?.trim()}.`)
})

test("the image's build context has the manual and the deployment files that the package copies", () => {
  const rules = readFileSync(new URL('../../.dockerignore', import.meta.url), 'utf8').split('\n')
  const copied = require('./package.json').files.filter((file: string) => /^(docs|deploy)\//.test(file))
  expect(rules).toEqual(expect.arrayContaining(copied.map((file: string) => `!${file}`)))
})

test('the native addons are those of the bundled msgpackr', () => {
  const msgpackr = createRequire(require.resolve('./runtime/package.json')).resolve('msgpackr')
  const addons = createRequire(msgpackr)('msgpackr-extract/package.json').optionalDependencies
  expect(require('./package.json').optionalDependencies).toEqual(addons)
})

test("installing the package cannot change an application's OpenTelemetry versions", () => {
  const names = Object.keys(require('./package.json').dependencies)
  expect(names.filter(name => name.startsWith('@opentelemetry/'))).toEqual([])
})

test('the libraries that users can update stay installed', () => {
  const updatable = ['@hono/node-server', 'fastest-levenshtein', 'hono', 'nanoid', 'pino', 'ws', 'yaml']
  expect(Object.keys(require('./package.json').dependencies)).toEqual(expect.arrayContaining(updatable))
})
