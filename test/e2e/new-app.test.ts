/** The dashboard of a new project, which has no secret. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from '@playwright/test'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { applicationFlags, builtProgram } from '../build/programs.ts'
import { linkLibrary } from '../processes/library-link.fixture.ts'

const children: ChildProcess[] = []
let project = ''

test.beforeEach(() => {
  project = mkdtempSync(join(tmpdir(), 'synod-project-'))
  const template = readFileSync(new URL('../../library/examples/new-app/server.ts', import.meta.url), 'utf8')
  linkLibrary(project)
  writeFileSync(join(project, 'server.ts'), template)
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
})
test.afterEach(async () => {
  await Promise.all(children.splice(0).map(interrupt))
  rmSync(project, { recursive: true })
})

async function interrupt(child: ChildProcess): Promise<void> {
  if (child.kill('SIGINT')) await once(child, 'exit')
}

/** Resolves when the program has printed its URL. */
async function start(
  args: readonly string[],
  env: object = {},
): Promise<{ child: ChildProcess; url: string }> {
  const child = spawn(process.execPath, args, {
    cwd: project,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  children.push(child)
  const [line] = await once(child.stdout, 'data')
  return { child, url: /http\S+/.exec(String(line))?.[0] ?? '' }
}

test('the dashboard opens without setup, and follows a restart of the application', async ({ page }) => {
  const port = await freeBasePort()
  const env = { HOST: '127.0.0.1', PORT: String(port + 1) }
  const app = await start([...applicationFlags, 'server.ts'], env)
  const dashboard = await start([builtProgram('cli'), 'dashboard', '--port', String(port)])
  await page.goto(dashboard.url)
  await expect(page).toHaveTitle('Healthy · Synod', { timeout: 240_000 })
  const tabs = page.getByRole('navigation', { name: 'Pages' }).getByRole('link')
  await expect(tabs).toContainText(['Live', 'Data', 'Workflows', 'Nodes'])
  await expect(tabs.filter({ hasText: /Faults|Lab/ })).toHaveCount(0)
  await expect(page.getByText('injected faults')).toHaveCount(0)

  await interrupt(app.child)
  await expect(page.getByText('Connections are refused').first()).toBeVisible()
  await tabs.getByText('Incidents').click()
  await expect(page.getByRole('link', { name: /No contact with any node|Planned shutdown/ })).toBeVisible()
  await start([...applicationFlags, 'server.ts'], env)
  await expect(page).toHaveTitle('Healthy · Synod')
  await expect(page.getByRole('link', { name: /Planned shutdown/ })).toBeVisible()
})

test("the command changes neither the user's folder nor the settings of a running dashboard", async () => {
  const port = await freeBasePort()
  await start([...applicationFlags, 'server.ts'], { HOST: '127.0.0.1', PORT: String(port + 1) })
  mkdirSync(join(project, 'dashboard'))
  writeFileSync(join(project, 'dashboard/collected.json'), '[]')
  const command = [builtProgram('cli'), 'dashboard', '--data', '.', '--port', String(port)]
  await start(command)
  expect(readdirSync(join(project, 'dashboard'))).toEqual(['collected.json'])

  const settings = () => readFileSync(join(project, '.synod-dashboard/dashboard/dashboard.json'), 'utf8')
  const before = settings()
  const second = spawnSync(process.execPath, [...command, '--require-token'], {
    cwd: project,
    encoding: 'utf8',
  })
  const holder = process.platform === 'linux' ? 'a running Synod dashboard' : 'another process'
  expect(second.stderr).toContain(`port ${port} is taken by ${holder}`)
  expect(settings()).toBe(before)
})
