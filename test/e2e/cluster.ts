/** A real cluster with its dashboard, for all tests of a worker that need the same one. */
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { test as base, type Cookie, expect } from '@playwright/test'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { builtProgram } from '../build/programs.ts'

const program = builtProgram('cli')

interface Started {
  /** The data folder. */
  readonly data: string
  /** Lets a browser in. */
  readonly link: string
  readonly nodes: readonly { readonly id: string; readonly url: string; readonly pid: number }[]
}

export interface Cluster extends Started {
  /** The address of the dashboard. */
  readonly dashboard: string
  /** Runs `cluster …` on this cluster, and resolves to its output. */
  run(verb: string, ...args: readonly string[]): Promise<string>
}

interface OfWorker {
  /** Flags of `cluster start`, separated by spaces. */
  readonly flags: string
  readonly cluster: Cluster
  readonly cookies: readonly Cookie[]
}

/** After a failed test, the worker keeps its cluster's logs and recordings. */
let hasFailed = false

/** `page` opens paths of the dashboard. A test fails if its page reports an error, and a failure notes what it showed. */
export const test = base.extend<object, OfWorker>({
  flags: ['--faults', { option: true, scope: 'worker' }],
  cluster: [
    async ({ flags }, use) => {
      const folder = await mkdtemp(join(tmpdir(), 'synod-e2e-'))
      const [data, tokenFile] = ['data', 'token'].map(name => join(folder, name)) as [string, string]
      await writeFile(tokenFile, randomBytes(32).toString('hex'))
      const run = (verb: string, ...args: readonly string[]) => command(verb, ...args, '--data', data)
      const port = String(await freeBasePort())
      const started = await run(
        'start',
        '--detach',
        '--json',
        '--port',
        port,
        '--token-file',
        tokenFile,
        ...flags.split(' ').filter(Boolean),
      )
      try {
        // On a busy machine, the nodes may be ready before the dashboard is.
        const dashboard = `http://127.0.0.1:${port}`
        // Until the pages are built, a simpler one stands in. On a busy machine, that takes minutes.
        await expect.poll(() => textOf(dashboard), { timeout: 240_000 }).toContain('/assets/')
        await use({ ...(JSON.parse(started) as Started), dashboard, run })
      } finally {
        await run('stop')
      }
      if (!hasFailed) await rm(folder, { recursive: true })
    },
    { scope: 'worker', timeout: 300_000 },
  ],
  // Signs in once, because a slow worker outlives the sign-in link.
  cookies: [
    async ({ cluster, playwright }, use) => {
      const request = await playwright.request.newContext()
      await request.get(cluster.link, { failOnStatusCode: true })
      await use((await request.storageState()).cookies)
      await request.dispose()
    },
    { scope: 'worker' },
  ],
  baseURL: ({ cluster }, use) => use(cluster.dashboard),
  // Each test begins as the person who started the cluster, and opened its link.
  page: async ({ page, cookies }, use, info) => {
    await page.context().addCookies(cookies)
    const errors: Error[] = []
    page.on('pageerror', error => errors.push(error))
    await use(page)
    if (info.status !== info.expectedStatus) {
      hasFailed = true
      const shown = await page.locator('body').textContent({ timeout: 5_000 }).catch(String)
      info.annotations.push({ type: 'page', description: String(shown).slice(0, 500) })
    }
    expect(errors).toEqual([])
  },
})

async function command(...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [program, ...args])
  return stdout
}

async function textOf(url: string): Promise<string> {
  return asOwner(url).then(
    answer => answer.text(),
    () => 'no answer',
  )
}
