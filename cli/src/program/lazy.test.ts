/** A command loads only the code it needs, so that it starts fast. */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const main = fileURLToPath(new URL('../main.ts', import.meta.url))
const printLoaded = `
  import { registerHooks } from 'node:module'
  const urls = []
  registerHooks({ load(url, context, next) { urls.push(url); return next(url, context) } })
  process.on('exit', () => process.stdout.write(urls.join('\\n')))`

function loadedBy(...argv: string[]): string[] {
  const hook = `data:text/javascript,${encodeURIComponent(printLoaded)}`
  const { stdout } = spawnSync(process.execPath, ['--import', hook, main, ...argv], { encoding: 'utf8' })
  return stdout.split('\n').filter(line => line.startsWith('file:'))
}

test.each([['--version'], ['--help'], ['strat']])('%s loads no command', argument => {
  const loaded = loadedBy(argument)
  expect(loaded.length).toBeGreaterThan(1)
  expect(loaded.filter(url => /commands\/(?!index)/.test(url))).toEqual([])
})

/** The reader of recordings, the TLS error texts and the file system helpers load nothing else. */
const heavy =
  /\/(actors|runtime)\/src\/(?!errors\.ts|recording\.ts|mesh\/tls-errors\.ts|storage\/(fsync|sync-folders|descriptors|storage|ballast|disk-space)\.ts|recorder\/format\/(reader|layout)\.ts)|\/zod\//

test.each([
  ['status'],
  ['events'],
  ['trace', 'a'],
  ['traces'],
  ['record', 'a'],
  ['kv', 'get', 'a'],
  ['stop'],
])('%s loads neither protocols nor schemas', (...argv) => {
  const loaded = loadedBy(...argv, '--data', '/dev/null/none')
  expect(loaded.some(url => url.endsWith(`commands/${argv[0]}.ts`))).toBe(true)
  expect(loaded.filter(url => heavy.test(url))).toEqual([])
})
