import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

test.for(['never', 'before', 'after'])(
  'Synod changes nothing else in its host process, which can exit (Hono overrides the globals: %s)',
  async (override, { signal, onTestFinished }) => {
    const folder = mkdtempSync(join(tmpdir(), 'synod-host-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const args = [join(import.meta.dirname, 'application/host.ts'), folder, override]
    const env = { ...process.env, HOME: folder }
    const { stdout } = await promisify(execFile)(process.execPath, args, { env, signal })
    expect(stdout).toBe('unchanged')
  },
)
