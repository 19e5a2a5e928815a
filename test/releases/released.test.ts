/** Getting a released commit in clones of a scratch repository. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { MissingProgramError } from '../programs.ts'
import { ensureCommit } from './released.ts'

function git(cwd: string, ...args: string[]): string {
  const settings = ['user.name=Test', 'user.email=test@example.org', 'commit.gpgSign=false']
  return execFileSync('git', [...settings.flatMap(one => ['-c', one]), ...args], {
    cwd,
    encoding: 'utf8',
  }).trim()
}

/** `missing` is a commit of the origin that the clone lacks. */
function shallowClone(): { clone: string; missing: string } {
  const origin = mkdtempSync(join(tmpdir(), 'synod-origin-'))
  onTestFinished(() => rmSync(origin, { recursive: true }))
  git(origin, 'init', '--quiet')
  for (const message of ['released', 'later']) git(origin, 'commit', '--allow-empty', '--message', message)
  git(origin, 'clone', '--quiet', '--depth=1', pathToFileURL(origin).href, 'clone')
  return { clone: join(origin, 'clone'), missing: git(origin, 'rev-parse', 'HEAD~') }
}

test('a shallow clone fetches the commit, and then needs no origin', async () => {
  const { clone, missing } = shallowClone()
  await ensureCommit(missing, clone)
  expect(git(clone, 'log', '--format=%s', missing)).toBe('released')
  git(clone, 'remote', 'remove', 'origin')
  await ensureCommit(missing, clone)
})

test('without an origin or without any history, the error names the remedy', async () => {
  const { clone, missing } = shallowClone()
  git(clone, 'remote', 'remove', 'origin')
  await expect(ensureCommit(missing, clone)).rejects.toThrow('git fetch --unshallow')
  rmSync(join(clone, '.git'), { recursive: true })
  await expect(ensureCommit(missing, clone)).rejects.toThrow('use a git clone')
  await expect(ensureCommit(missing, clone)).rejects.toThrow(MissingProgramError)
})
