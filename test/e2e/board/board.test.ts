/** Two browsers use a board on three processes, through a deployment from the previous release, a kill and the expiry of their tokens. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, type Page, test } from '@playwright/test'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { root } from '../../processes/cluster.fixture.ts'
import { installationOf, previousCommit } from '../../releases/released.ts'
import { longTestTimeoutMs } from '../../timeouts.ts'
import { stop } from '../auction/project.ts'

interface Render {
  readonly cards: string
  readonly hasLaggingColumn: boolean
  readonly text: string
}

const indexes = [0, 1, 2]
const current = join(root, 'library/src/index.ts')
const processes: ChildProcess[] = []
let folder: string
let base: number

async function start(index: number, LIBRARY: string): Promise<void> {
  const members = Object.fromEntries(indexes.map(at => [`n${at}`, `127.0.0.1:${base + at}`]))
  const JOIN = JSON.stringify({
    name: `n${index}`,
    members,
    data: join(folder, `${index}`),
    secret: 'the secret of this test',
  })
  const env = { ...process.env, LIBRARY, JOIN, PORT: `${base + index}`, PAGE: join(folder, 'page.js') }
  processes[index] = fork(join(import.meta.dirname, 'server.ts'), {
    env,
    execArgv: ['--max-old-space-size=256'],
  })
  await once(processes[index], 'message')
}

test.describe.configure({ timeout: longTestTimeoutMs })
test.beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-board-'))
  base = await freeBasePort()
  const { build } = await import(createRequire(join(root, 'cli/package.json')).resolve('rolldown'))
  await build({
    input: join(import.meta.dirname, 'page.js'),
    resolve: { modules: ['node_modules', join(root, 'library/node_modules')] },
    output: { file: join(folder, 'page.js') },
  })
  const released = join(await installationOf(previousCommit), 'library/src/index.ts')
  await Promise.all(indexes.map(index => start(index, released)))
})
test.afterEach(async ({ browser }) => {
  await Promise.all(browser.contexts().map(context => context.close()))
  await Promise.all(processes.map(child => stop(child, 'SIGKILL')))
  rmSync(folder, { recursive: true })
})

test('[LQ19, LQ23, LQ24, LQ26, LQ28] no render shows half a move, and the last text wins', async ({
  browser,
}) => {
  const errors: Error[] = []
  const open = async (first: number): Promise<Page> => {
    const page = (await browser.newPage()).on('pageerror', error => errors.push(error))
    await page.goto(
      `http://127.0.0.1:${base}/?${indexes.map(at => `port=${base + ((first + at) % 3)}`).join('&')}`,
    )
    return page
  }
  const [writer, mover] = [await open(0), await open(1)]
  for (const card of 'abc') await mover.evaluate(`move('${card}')`)
  // The first move of a card creates it, so the renders until then have fewer cards.
  for (const page of [writer, mover]) {
    await expect(page.getByRole('paragraph')).toHaveText('abc|')
    await page.evaluate('renders.splice(0)')
  }
  // The text is typed before this character, so a cursor that jumps to the end would show.
  await writer.getByRole('textbox').pressSequentially('.')
  await writer.keyboard.press('Home')
  let typed = ''

  const workDuring = async (change: () => Promise<unknown>): Promise<Render[]> => {
    let isDone = false
    const repeat = async (step: (count: number) => Promise<unknown>): Promise<void> => {
      for (let count = 0; !isDone || count < 10; count++) await step(count)
    }
    await Promise.all([
      change().finally(() => {
        isDone = true
      }),
      repeat(count => mover.evaluate(`move('${'abc'[count % 3]}')`)),
      repeat(count => {
        typed += count % 10
        return writer.keyboard.type(`${count % 10}`, { delay: 50 })
      }),
    ])
    const renders: Render[] = []
    for (const page of [writer, mover]) {
      await expect(page.getByRole('status')).toHaveText('connected, 0 pending')
      await expect(page.getByRole('textbox')).toHaveValue(`${typed}.`)
      const own = await page.evaluate<Render[]>('renders.splice(0)')
      expect(own.filter(({ text }, at) => text.length < (own[at - 1]?.text.length ?? 0))).toEqual([])
      renders.push(...own)
    }
    return renders
  }
  const replaceAll = async (): Promise<void> => {
    for (const index of indexes) await stop(processes[index], 'SIGKILL').then(() => start(index, current))
  }
  const outliveToken = async (): Promise<void> => {
    const tokens = await writer.evaluate<number>('tokens')
    await expect.poll(() => writer.evaluate('tokens')).toBeGreaterThan(tokens + 2)
  }

  for (const change of [replaceAll, replaceAll, outliveToken]) {
    const renders = await workDuring(change)
    // On an overloaded machine, a column can lag. Its mark then shows that it differs.
    expect(
      new Set(renders.filter(({ hasLaggingColumn }) => !hasLaggingColumn).map(({ cards }) => cards)),
    ).toEqual(new Set(['abc']))
  }
  expect(errors).toEqual([])
})
