import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { root, until } from './cluster.fixture.ts'

test('[BU24, BU26] a service starts without its backup share, reports it, and recovers', async () => {
  const base = mkdtempSync(join(tmpdir(), 'synod-share-'))
  const folder = join(base, 'backups')
  symlinkSync(join(base, 'share'), folder)
  const { url, token, stop } = await startOrders(3, { backup: { folder, everyMs: 4_000, momentsMs: 1_000 } })
  onTestFinished(async () => {
    await stop()
    rmSync(base, { recursive: true })
  })
  const args = [join(root, 'cli/src/main.ts'), 'status', '--check', '--url', url, `--token=${token}`]
  const check = () => new Promise(done => execFile(process.execPath, args, error => done(error?.code ?? 0)))
  const metric = async (name: string) => {
    const response = await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } })
    return Number(new RegExp(`^synod_backup_${name} (.*)`, 'm').exec(await response.text())?.[1])
  }

  await until('the failure is reported', async () => (await metric('failing')) === 1 && (await check()) === 5)
  expect(await metric('last_success_timestamp_seconds')).toBe(0)
  mkdirSync(join(base, 'share'))
  await until('a backup exists', async () => (await metric('last_success_timestamp_seconds')) > 0)
  await until('the service is healthy', async () => (await metric('failing')) === 0 && (await check()) === 0)
})
