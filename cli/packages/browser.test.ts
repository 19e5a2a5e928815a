import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { LiveError } from '@synod/library/browser/index.ts'
import { afterAll, expect, test } from 'vitest'
import { buildBrowserCode } from './browser.ts'
import { compile, root } from './compile.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-browser-'))
afterAll(() => rmSync(folder, { recursive: true }))
writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
const chunks = await buildBrowserCode(folder)

test('the entry points for browsers contain only their own folder, and only the hook imports React', () => {
  const sources = chunks.flatMap(({ moduleIds }) => moduleIds.map(dirname))
  expect(new Set(sources)).toEqual(new Set([join(root, 'library/src/browser')]))
  const external = chunks.flatMap(({ fileName, imports, dynamicImports }) =>
    [...imports, ...dynamicImports].filter(id => !id.startsWith('browser-')).map(id => [fileName, id]),
  )
  expect(external).toEqual([['react.js', 'react']])
})

test('only the hook is a client module, so that a server component can import the client', () => {
  const marked = chunks.filter(({ code }) => /^['"]use client['"]/.test(code))
  expect(marked.map(({ fileName }) => fileName)).toEqual(['react.js'])
})

test('the client, the hook and the plugin take at most 10.5 kB, minified and gzipped, and use no global of Node.js', async ({
  annotate,
}) => {
  const input = join(folder, 'page.js')
  writeFileSync(input, "export * from './browser.js'\nexport * from './react.js'")
  await compile({ input, dir: join(folder, 'minified'), minify: true, comments: false })
  const code = readFileSync(join(folder, 'minified/page.js'), 'utf8')
  const bytes = gzipSync(code).length
  await annotate(`${bytes} bytes`)
  expect(code).toContain('new WebSocket')
  expect(code).not.toMatch(/\b(process\.|Buffer\b|setImmediate\b|require\()/)
  expect(bytes).toBeLessThanOrEqual(10_500)
})

test('instanceof LiveError holds for the errors of another copy of the class', async () => {
  const built = await import(join(folder, 'browser.js'))
  expect(new LiveError({ code: 'CLOSED', message: '' })).toBeInstanceOf(built.LiveError)
  for (const other of [new Error(), undefined, null, 'text'])
    expect(other instanceof built.LiveError).toBe(false)
})
