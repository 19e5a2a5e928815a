import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkFolder } from './check-folder.ts'

const log = (...events: string[]) => events.map(event => `INFO  jepsen.util - 0\t${event}\n`).join('')
const reading = (value: string) =>
  log(':invoke :write 1', ':ok :write 1', ':invoke :read nil', `:ok :read ${value}`)
const valid = {
  'expected.json': '{ "a.log": true, "b.log": false }\n',
  'a.log': reading('1'),
  'b.log': reading('nil'),
}

function folderWith(files: Record<string, string>, subfolder = '.'): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-histories-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    const path = join(folder, subfolder, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  return folder
}

const problemsIn = (folder: string) =>
  [...checkFolder(folder)].flatMap(({ path, problem }) => (problem ? `${path}: ${problem}` : []))

function run(directory: string, ...args: string[]) {
  const env = { ...process.env, INIT_CWD: directory }
  return spawnSync(process.execPath, [join(import.meta.dirname, 'run.ts'), ...args], {
    env,
    encoding: 'utf8',
  })
}

test.each([
  ['histories', 0, /\n2 passed, 0 failed\n$/],
  ['missing', 1, /missing: does not exist\n\n0 passed, 1 failed\n$/],
  ['--help', 0, /^pnpm test:histories FOLDER/],
])('the command with the argument %s exits with %i', (argument, status, output) => {
  expect(run(folderWith(valid, 'histories/etcd'), argument)).toMatchObject({
    status,
    stdout: expect.stringMatching(output),
  })
})

test('the command requires a folder', () => {
  expect(run(folderWith(valid))).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('expected one folder'),
  })
})

test('files can have CRLF line endings and a byte order mark', () => {
  const files = Object.entries(valid).map(([name, text]) => [name, `\uFEFF${text.replaceAll('\n', '\r\n')}`])
  const folder = folderWith(Object.fromEntries(files))
  expect([...checkFolder(folder)]).toEqual([{ path: join(folder, 'a.log') }, { path: join(folder, 'b.log') }])
})

test('an empty folder fails, and so does a file instead of a folder', () => {
  expect(problemsIn(folderWith({}))).toEqual([expect.stringContaining('contains no expected.json')])
  expect(problemsIn(join(folderWith(valid), 'a.log'))).toEqual([expect.stringContaining('is not a folder')])
})

test.each([
  ['a.log: expected no violation', { 'a.log': reading('2') }],
  ['b.log: expected a violation', { 'b.log': reading('1') }],
  ['a.log: is empty', { 'a.log': '\n' }],
  ['a.log: is not UTF-8', { 'a.log': 'I\0N\0' }],
  ['b.log: line 1: not a line', { 'b.log': 'hello' }],
  ['b.log: line 4: invalid value for read: ni', { 'b.log': reading('ni') }],
  ['a.log: line 1: invalid value for cas: [1', { 'a.log': log(':invoke :cas [1') }],
  ['a.log: line 2: process 0 already has', { 'a.log': log(':invoke :write 1', ':invoke :write 2') }],
  ['a.log: line 2: process 0 ends', { 'a.log': log(':invoke :write 1', ':ok :read 1') }],
  ['c.log: is not listed', { 'c.log': reading('1') }],
  ['c.log: does not exist', { 'more/expected.json': '{ "c.log": true }' }],
  ['expected.json: is empty', { 'expected.json': '' }],
  ['expected.json: invalid JSON', { 'expected.json': '{' }],
  ['expected.json: must be an object', { 'expected.json': 'null' }],
  ['expected.json: lists no histories', { 'expected.json': '{}' }],
  ['the value of "a.log" must be true or false', { 'expected.json': '{ "a.log": "true" }' }],
])('reports %s', (problem, files) => {
  expect(problemsIn(folderWith({ ...valid, ...files }))).toEqual([expect.stringContaining(problem)])
})
