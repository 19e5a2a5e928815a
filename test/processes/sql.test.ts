/** `synod sql` as a process: with signals, little memory, and a reader that stops. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { applicationBackupOf } from '../../cli/src/export/export.fixture.ts'
import { encodeFrame } from '../../cluster/src/backup/format.ts'
import { main, root } from './cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-sql-'))
afterAll(() => rmSync(folder, { recursive: true }))
const temporary = join(folder, 'tmp')
mkdirSync(temporary)
const backup = join(folder, 'a.synod')
const frames = applicationBackupOf({ 'ann/accounts': { state: { euros: 2 } } })
writeFileSync(backup, Buffer.concat(frames.map(encodeFrame)))

const numbers = 'with recursive n(i) as (select 1 union all select i + 1 from n)'
/** The first row fills a chunk of the output, and the second never ends. */
const endless = `${numbers} select hex(zeroblob(40000)) union all select count(*) from n`

function start(...args: readonly string[]): ChildProcessWithoutNullStreams {
  const child = spawn(process.execPath, args, { env: { ...process.env, TMPDIR: temporary }, detached: true })
  onTestFinished(() => {
    if (!child.stdout.closed) process.kill(-(child.pid as number), 'SIGKILL')
  })
  return child
}

/** Fails if the command ends without any. */
async function firstOutput({ stdout, stderr }: ChildProcessWithoutNullStreams): Promise<void> {
  const errors = text(stderr)
  const [chunk] = await Promise.race([once(stdout, 'data'), once(stdout, 'end')])
  if (chunk === undefined) throw new Error(await errors)
}

test('Ctrl-C ends an endless statement, even if the module listens for it, and leaves no file', async () => {
  const module = join(folder, 'module.mjs')
  const actors = JSON.stringify(join(root, 'cli/src/program/sql.fixture.ts'))
  writeFileSync(module, `export * from ${actors}; process.on('SIGINT', () => {})`)
  const child = start(main, 'sql', endless, backup, '--module', module, '--format', 'csv')
  await firstOutput(child)
  child.kill('SIGINT')
  expect(await once(child, 'close')).toEqual([null, 'SIGINT'])
  expect(readdirSync(temporary).filter(name => name !== 'node-compile-cache')).toEqual([])
})

// Package runners are found through /proc.
if (existsSync('/proc/self')) {
  test('an endless statement ends with the package runner that started it', async () => {
    const runner = join(folder, 'npx')
    writeFileSync(
      runner,
      "require('node:child_process').spawn(process.execPath, process.argv.slice(2), { stdio: 'inherit' })",
    )
    const child = start(runner, main, 'sql', endless, backup, '--format', 'csv')
    await firstOutput(child)
    child.kill('SIGKILL')
    // The command has the same pipes, so they close only when it has ended too.
    expect(await once(child, 'close')).toEqual([null, 'SIGKILL'])
  })
}

test('a result may exceed the heap, and the command ends silently when its reader does', async () => {
  const child = start(
    '--max-old-space-size=64',
    main,
    'sql',
    `${numbers} select hex(zeroblob(5000)) as a from n`,
    backup,
  )
  const ended = Promise.all([once(child, 'exit'), text(child.stderr)])
  let bytes = 0
  for await (const chunk of child.stdout) {
    bytes += chunk.length
    if (bytes > 100e6) break
  }
  expect(await ended).toEqual([[141, null], expect.stringMatching(/^the data is .* old .*\n$/)])
})
