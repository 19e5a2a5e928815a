/** Builds and runs the recipes of docs/how-to/connect.md and server-rendering.md in Next.js. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { chromium } from '@playwright/test'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { ensureChromium } from '../e2e/chromium.ts'
import { filesOf, installProject, projectEnv, runIn, writeFiles } from './recipe.fixture.ts'
import { startMember } from './watch/member.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-nextjs-'))
const next = 'node_modules/next/dist/bin/next'
const memberLog = (): string => readFileSync(join(folder, 'data/node.log'), 'utf8')
const files: Record<string, string> = {
  ...filesOf('how-to/connect.md'),
  'app/layout.js': 'export default ({ children }) => <html><body>{children}</body></html>',
  // It joins while its module loads, so also during the build.
  'app/eager/page.js': `
    import { getApp } from '../../lib/app.js'
    import { Seat, SoldOut } from '../../lib/shop.js'
    const app = await getApp()
    export const dynamic = 'force-dynamic'
    export default async function Page() {
      return <p>{await app.get(Seat, 'a1').sell({ user: 'eve' }).catch(error => String(error instanceof SoldOut))}</p>
    }`,
  'due-saga.js': `
    import { join } from 'synod'
    import { Receipt } from './lib/shop.js'
    const app = await join({ actors: [], runs: [Receipt], data: 'data', worker: false, deadlineMs: 60_000 })
    await app.transaction(tx => tx.run(Receipt, 'due', { user: 'dee' }))
    await app.leave()`,
}

beforeAll(() => installProject(folder, ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1']))
afterAll(() => rmSync(folder, { recursive: true }))

async function resetProject(entry: 'join' | 'connect' = 'join'): Promise<void> {
  for (const name of ['data', '.next']) rmSync(join(folder, name), { recursive: true, force: true })
  writeFiles(folder, files)
  await runIn(folder, process.execPath, 'due-saga.js')
  if (entry === 'join') return
  const access = await startMember(join(folder, 'data'))
  writeFiles(folder, {
    'lib/app.js': String(files['lib/app.js'])
      .replaceAll(/\bjoin\b/g, 'connect')
      .replace("data: 'data'", `...${JSON.stringify(access)}`),
    'lib/lifecycle.js': String(files['lib/lifecycle.js']).replace('app.leave()', 'app.close()'),
  })
}

/** Resolves when the server has run the due saga, without a request. */
async function serve(command: string, env: NodeJS.ProcessEnv = {}, givenPort?: number) {
  const port = givenPort ?? (await freeBasePort())
  const args = [next, command, '--hostname', '127.0.0.1', '--port', String(port)]
  const child = spawn(process.execPath, args, { cwd: folder, env: { ...projectEnv, ...env }, detached: true })
  const exited = once(child, 'close')
  onTestFinished(async () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-(child.pid as number), 'SIGKILL')
    await exited
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text))
  await expect.poll(() => output).toContain('receipt sent to dee')
  const url = `http://127.0.0.1:${port}`
  const buy = async (user: string): Promise<number> =>
    (await fetch(`${url}/buy`, { method: 'POST', body: JSON.stringify({ seat: 'a1', user }) })).status
  const page = async (path: string): Promise<string> => (await fetch(url + path)).text()
  return { child, exited, url, buy, page, output: () => output }
}

test.each([
  ['--turbopack', 'join'],
  ['--webpack', 'join'],
  ['--turbopack', 'connect'],
  ['--webpack', 'connect'],
] as const)(
  '[AP111, AP114, CN37] the recipe builds, serves and shuts down with %s and %s',
  async (bundler, entry) => {
    await resetProject(entry)
    const logBefore = memberLog()
    const built = await runIn(folder, process.execPath, next, 'build', bundler)
    expect(built).not.toContain('receipt sent')
    // A client has no folder to protect, so the eager page connects during the build, with a warning.
    if (entry === 'join')
      expect([built, memberLog()]).toEqual([expect.not.stringContaining('SYNOD_'), logBefore])

    const { child, exited, url, buy, page, output } = await serve('start', { NEXT_MANUAL_SIG_HANDLE: 'true' })
    expect([await buy('ann'), await buy('bob')]).toEqual([200, 409])
    expect(await page('/')).toContain('<p>ann</p>')
    expect(await page('/eager')).toContain('<p>true</p>')
    expect(await buy('bob')).toBe(409)

    const pending = request(`${url}/buy`, {
      method: 'POST',
      agent: false,
      headers: { expect: '100-continue' },
    })
    await once(pending, 'continue')
    child.kill('SIGTERM')
    await expect.poll(() => page('/').catch(() => 'closed')).toBe('closed')
    const [response] = await once(pending.end('{ "seat": "a2", "user": "cem" }'), 'response')
    expect(response.resume().statusCode).toBe(200)
    expect(await exited).toEqual([0, null])
    expect(output()).not.toContain('SYNOD_')
  },
)

test.each(['join', 'connect'] as const)(
  '[AP91, CN37] next dev reloads a method with %s, and keeps the data',
  async entry => {
    await resetProject(entry)
    const { buy, page, output } = await serve('dev')
    expect(await buy('ann')).toBe(200)
    expect(await page('/')).toContain('<p>ann</p>')
    writeFiles(folder, {
      'lib/shop.js': String(files['lib/shop.js']).replace('=> seat.user', '$&.toUpperCase()'),
    })
    await expect.poll(() => page('/')).toContain('<p>ANN</p>')
    expect(await buy('bob')).toBe(409)
    expect(await page('/')).toContain('<p>ANN</p>')
    expect(await page('/eager')).toContain('<p>true</p>')
    expect(output()).not.toContain('SYNOD_')
  },
)

test.each(['--turbopack', '--webpack'])(
  'with %s, a page is rendered with its data, hydrates, and stays current through a restart',
  async bundler => {
    await resetProject()
    const port = await freeBasePort()
    for (const [name, text] of Object.entries(filesOf('how-to/server-rendering.md')))
      writeFiles(folder, {
        [name]: text.replace(/\b300([01])\b/g, (_, offset) => `${port + Number(offset)}`),
      })
    await runIn(folder, process.execPath, next, 'build', bundler)
    const first = await serve('start', { NEXT_MANUAL_SIG_HANDLE: 'true' }, port)
    expect(await first.page('/sold'), first.output()).toContain('<p>0</p>')

    const browser = await chromium.launch({ executablePath: await ensureChromium() })
    onTestFinished(() => browser.close())
    const errors: Error[] = []
    const page = (await browser.newPage()).on('pageerror', error => errors.push(error))
    const connected = page.waitForEvent('websocket')
    await Promise.all([connected, page.goto(`http://localhost:${port}/sold`)])
    expect(await page.textContent('p')).toBe('0')

    first.child.kill('SIGKILL')
    await first.exited
    writeFiles(folder, { 'due-saga.js': String(files['due-saga.js']).replace("'due'", "'again'") })
    await runIn(folder, process.execPath, 'due-saga.js')
    expect(await (await serve('start', {}, port)).buy('ann')).toBe(200)
    await expect.poll(() => page.textContent('p')).toBe('1')
    expect(errors).toEqual([])
  },
)
