import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { cachedFolder, maxCachedFolders } from './cached-folder.ts'

let cache = ''
beforeEach(() => {
  cache = mkdtempSync(join(tmpdir(), 'synod-cache-'))
  return () => rmSync(cache, { recursive: true })
})
const writes = (name: string) => async (draft: string) => writeFileSync(join(draft, name), '')
const contents = () => readdirSync(cache, { recursive: true })

test('concurrent and later runs share the folder that was completed first', async () => {
  const folder = join(cache, 'entry')
  await Promise.all([cachedFolder(folder, writes('first')), cachedFolder(folder, writes('second'))])
  await cachedFolder(folder, () => Promise.reject(new Error('created again')))
  expect(contents()).toEqual(['entry', 'entry/first'])
})

test('an incomplete folder is never visible', async () => {
  const failing = cachedFolder(join(cache, 'entry'), async draft => {
    await writes('half')(draft)
    expect(contents()).not.toContain('entry')
    throw new Error('no registry')
  })
  await expect(failing).rejects.toThrow('no registry')
  expect(contents()).toEqual([])
})

test('the least recently used folder is evicted', async () => {
  const names = Array.from({ length: maxCachedFolders }, (_, index) => `old${index}`)
  for (const [seconds, name] of names.entries()) {
    mkdirSync(join(cache, name))
    utimesSync(join(cache, name), seconds, seconds)
  }
  await cachedFolder(join(cache, 'old0'), writes('unused'))
  await cachedFolder(join(cache, 'new'), writes('file'))
  expect(readdirSync(cache).sort()).toEqual(['new', ...names.filter(name => name !== 'old1')].sort())
})
