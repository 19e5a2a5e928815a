/** `cluster link` in a real Chromium that reaches the base port by an address as other machines do. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from '@playwright/test'
import { adminToken, sessionLifetimeMs, signSession } from '../../cli/src/edge.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'

const main = join(import.meta.dirname, '..', '..', 'cli', 'src', 'main.ts')
const folder = mkdtempSync(join(tmpdir(), 'synod-link-'))
let dashboard: ChildProcess

/** The dashboard of a cluster whose nodes do not answer: the page says so, and that is enough here. */
test.beforeAll(async () => {
  for (const name of ['secret', 'token']) writeFileSync(join(folder, name), randomBytes(32).toString('hex'))
  const files = ['--secret-file', join(folder, 'secret'), '--token-file', join(folder, 'token')]
  const place = ['--data', folder, '--host', '0.0.0.0', '--port', String(await freeBasePort())]
  dashboard = spawn(process.execPath, [main, 'dashboard', '--nodes', '127.0.0.1:1', ...files, ...place])
  await new Promise(resolve => dashboard.stdout?.once('data', resolve))
})
test.afterAll(async () => {
  const ended = new Promise(resolve => dashboard.once('exit', resolve))
  dashboard.kill('SIGTERM')
  await ended
  rmSync(folder, { recursive: true })
})

async function newLink(): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [main, 'link', '--data', folder])
  return stdout.split('\n', 1)[0] ?? ''
}

test('a wrong link and an expired one lead to a page with the command that makes another', async ({
  page,
}) => {
  const token = adminToken(readFileSync(join(folder, 'secret'), 'utf8'))
  const expired = signSession(token, 'link', 'viewer', Date.now() - sessionLifetimeMs.link)
  const { origin } = new URL(await newLink())
  for (const pass of ['wrong', expired]) {
    expect((await page.goto(`${origin}/enter?pass=${pass}`))?.status()).toBe(401)
    await expect(page.getByRole('heading', { name: /^This sign-in link has expired/ })).toBeVisible()
    await expect(page.getByText(/pnpm cluster link --url \d+$/)).toBeVisible()
  }
})

test('a browser elsewhere enters by a link on another site, which itself gets nothing', async ({ page }) => {
  const link = await newLink()
  const { origin } = new URL(link)
  expect((await page.goto(origin))?.status()).toBe(401)
  await page.getByText('Sign in to view this cluster.').waitFor()

  const chat = createServer((_request, response) => {
    response.setHeader('Content-Type', 'text/html').end(`<a href="${link}">look at this</a>`)
  }).listen(0, '127.0.0.1')
  await once(chat, 'listening')
  const other = `http://127.0.0.1:${(chat.address() as AddressInfo).port}`
  await page.goto(other)
  await page.getByRole('link').click()
  await page.getByRole('heading', { name: /^Cluster / }).waitFor()
  expect(page.url()).toBe(`${origin}/`)
  expect(await page.evaluate('document.cookie')).toBe('')

  const openFeed = (from: string) =>
    page.goto(from).then(() =>
      page.evaluate(
        url =>
          new Promise(resolve => {
            const socket = new WebSocket(url)
            socket.onopen = () => resolve('open')
            socket.onerror = () => resolve('refused')
          }),
        `${origin.replace('http', 'ws')}/api/feed`,
      ),
    )
  expect(await openFeed(origin)).toBe('open')
  expect(await openFeed(other)).toBe('refused')
  chat.close()
})
