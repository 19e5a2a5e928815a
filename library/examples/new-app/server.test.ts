import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

// Starts the server on a free port, with a temporary data folder.
process.env.DATA = mkdtempSync(join(tmpdir(), 'app-'))
process.env.PORT = '0'
// These options could name the data, members and backups of a deployment.
delete process.env.SYNOD_OPTIONS
const { url } = await import('./server.ts')

test('visits are counted', async () => {
  const visit = async () => (await fetch(url)).text()
  assert.equal(await visit(), 'visit 1\n')
  await (await fetch(`${url}/favicon.ico`)).text()
  assert.equal(await visit(), 'visit 2\n')
  await (await fetch(url, { method: 'DELETE' })).text()
  assert.equal(await visit(), 'visit 1\n')
})
