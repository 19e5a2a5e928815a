/** The named tokens of an application, across restore points and a salvage. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { readBackup } from '../../cluster/src/backup/file.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { Wallet } from '../../library/src/hosts/connect/wallets.fixture.ts'
import { AccessDenied, connect, type JoinOptions, join } from '../../library/src/index.ts'
import { cli, until } from './cluster.fixture.ts'
import { historyFolder } from './load.fixture.ts'

const folder = historyFolder()
const backups = `${folder}/backups`
const secret = 'a secret of the test'

async function start(name: string, options: Partial<JoinOptions>) {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const app = await join({ actors: [Wallet], data: `${folder}/${name}`, server, secret, ...options })
  onTestFinished(async () => {
    await app.leave()
    server.close()
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/_synod`
  const tokens = async (method: string, path = '', body?: object) => {
    const headers = { Authorization: `Bearer ${adminToken(secret)}` }
    const response = await fetch(`${url}/admin/tokens${path}`, {
      method,
      headers,
      body: JSON.stringify(body),
    })
    expect(response.status).toBe(200)
    return (await response.json()) as { token: string }
  }
  return { app, url, tokens }
}

/** Waits for a restore point with only this token, and returns its time once later ones have another. */
async function restorePointWith(name: string): Promise<number> {
  let atMs: number | undefined
  await until(`restore points have the token ${name}`, async () => {
    const { tokens, madeMs } = (await readBackup(backups)).begin
    if (tokens?.tokens.map(token => token.name).join() === name) atMs ??= madeMs
    return atMs !== undefined && madeMs > atMs
  })
  return atMs as number
}

test('[TK8] restore points and a salvage restore the tokens of their time, disabled', async () => {
  const original = await start('original', { backup: { folder: backups, momentsMs: 1_000 } })
  await original.tokens('PUT', '/old', { write: ['app'] })
  const earlierMs = await restorePointWith('old')
  await original.tokens('DELETE', '/old')
  const { token } = await original.tokens('PUT', '/web', { write: ['app'] })
  await restorePointWith('web')
  await original.app.leave()
  expect((await readBackup(backups, earlierMs)).begin.tokens?.tokens).toMatchObject([{ name: 'old' }])
  const salvage = `${folder}/salvage.synod`
  expect(await cli('backup', salvage, '--from', `${folder}/original`)).toMatchObject({ code: 0 })

  for (const [name, restore] of Object.entries({ latest: backups, salvaged: salvage })) {
    const { url, tokens } = await start(name, { restore })
    const open = () => connect({ urls: [url], token, actors: [Wallet] })
    await expect(open()).rejects.toThrow(AccessDenied)
    expect(await tokens('GET')).toMatchObject({ tokens: [], disabled: [{ name: 'web', write: ['app'] }] })
    const enabled = await cli('token', 'enable', '--all', '--url', url, '--token', adminToken(secret))
    expect(enabled).toMatchObject({ code: 0, stdout: 'token web enabled\n' })
    const client = await open()
    expect(await client.get(Wallet, 'a').add()).toBe(1)
    await client.close()
  }
})
