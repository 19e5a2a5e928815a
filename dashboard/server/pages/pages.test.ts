import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Pages } from './pages.ts'

test('a page finds its assets below any path that a proxy puts before it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-pages-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'assets'))
  writeFileSync(join(folder, 'index.html'), '<script src="./assets/a.js"></script>')
  const pages = new Pages()
  expect(pages.start('/')).toBeUndefined()
  pages.open(folder)
  for (const path of ['/', '/score', '/nodes/n1', '/groups/kv.0/']) {
    const [, source = ''] = /src="(.*?)"/.exec((await pages.start(path)?.text()) ?? '') ?? []
    expect(new URL(source, `https://example.org/ops/synod${path}`).pathname).toBe('/ops/synod/assets/a.js')
  }
})
