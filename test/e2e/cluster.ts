/** `synod/playwright` for tests of the dashboard: the page is signed in, and tests with the same flags share a cluster. */
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Cookie, expect } from '@playwright/test'
import { createTest } from '../../cli/src/playwright/fixtures.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { builtProgram } from '../build/programs.ts'

export type { Cluster } from '../../cli/src/playwright/types.ts'

/** The public fixture, with the CLI of the test build. */
export const publicTest = createTest(builtProgram('cli'))

interface WorkerFixtures {
  /** Flags of `synod start`, separated by spaces. Paths are relative to this folder. */
  readonly flags: string
  readonly tokenFile: string
}

/** By data folder. */
const sessions = new Map<string, readonly Cookie[]>()

/** `page` opens paths of the dashboard. A test fails if its page reports an error, and a failure notes what it showed. */
export const test = publicTest.extend<object, WorkerFixtures>({
  flags: ['--faults', { option: true, scope: 'worker' }],
  tokenFile: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright requires a destructuring pattern
    async ({}, use) => {
      const folder = await mkdtemp(join(tmpdir(), 'synod-e2e-'))
      await writeFile(join(folder, 'token'), randomBytes(32).toString('hex'))
      await use(join(folder, 'token'))
      await rm(folder, { recursive: true })
    },
    { scope: 'worker' },
  ],
  reuseCluster: true,
  faults: ({ flags }, use) => use(flags.split(' ').includes('--faults')),
  startArgs: ({ flags, tokenFile }, use) => {
    const args = flags.split(' ').filter(Boolean)
    return use(args.includes('--host') ? ['--token-file', tokenFile, ...args] : args)
  },
  baseURL: async ({ cluster, playwright }, use) => {
    if (!sessions.has(cluster.data)) {
      // On a busy machine, the dashboard starts after the nodes, and a simpler page stands in until the pages are built.
      await expect.poll(() => textOf(cluster.dashboard), { timeout: 240_000 }).toContain('/assets/')
      const request = await playwright.request.newContext()
      await request.get(await cluster.link(), { failOnStatusCode: true })
      sessions.set(cluster.data, (await request.storageState()).cookies)
      await request.dispose()
    }
    await use(cluster.dashboard)
  },
  // Each test begins as the person who started the cluster, and opened its link.
  page: async ({ page, cluster }, use, info) => {
    await page.context().addCookies(sessions.get(cluster.data) ?? [])
    const errors: Error[] = []
    page.on('pageerror', error => errors.push(error))
    await use(page)
    if (info.status !== info.expectedStatus) {
      const shown = await page.locator('body').textContent({ timeout: 5_000 }).catch(String)
      info.annotations.push({ type: 'page', description: String(shown).slice(0, 500) })
    }
    expect(errors).toEqual([])
  },
})

function textOf(url: string): Promise<string> {
  return asOwner(url).then(response => response.text(), String)
}
