/** The auction in three processes, with one payment provider that all of them share. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect, test } from '@playwright/test'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { longTestTimeoutMs } from '../../timeouts.ts'
import { Project, stop } from './project.ts'
import { bid, offer, signUp } from './visitor.ts'

test('a process dies after the provider has taken the money, and the winner pays once', async ({
  browser,
}) => {
  test.setTimeout(longTestTimeoutMs)
  const base = await freeBasePort()
  const project = new Project()
  const requests: { key: string | null; port: number }[] = []
  let processes: ChildProcess[] = []
  const provider = createServer((request, response) => {
    const query = new URL(request.url ?? '', 'http://provider').searchParams
    const port = Number(query.get('port'))
    if (requests.push({ key: query.get('key'), port }) === 1) void stop(processes[port - base - 1], 'SIGKILL')
    else response.end()
  })
  await once(provider.listen(base, '127.0.0.1'), 'listening')
  writeFileSync(
    join(project.folder, 'mock-payments.ts'),
    `export const mockCharge = (key, _charge, signal) =>
      fetch('http://127.0.0.1:${base}/?' + new URLSearchParams({ key, port: process.env.PORT }), { signal }).then(() => {})
    export const mockRefund = () => Promise.reject(new Error('no refund is expected'))`,
  )
  const members = Object.fromEntries([1, 2, 3].map(at => [`n${at}`, `127.0.0.1:${base + at}`]))
  const env = { NODE_ENV: 'production', BETTER_AUTH_SECRET: crypto.randomUUID() }
  try {
    await project.build()
    processes = await Promise.all(
      [1, 2, 3].map(at =>
        project.start(base + at, {
          ...env,
          DATA: `data/${at}`,
          SYNOD_OPTIONS: JSON.stringify({ name: `n${at}`, members, secret: 'the secret of this test' }),
        }),
      ),
    )
    const [sue, ann] = [
      await signUp(browser, `http://${members.n1}`, 'sue'),
      await signUp(browser, `http://${members.n2}`, 'ann'),
    ]
    await offer(sue, 'Etching', 1)
    await bid(ann, 10)
    await expect.poll(() => requests.length, { timeout: 180_000 }).toBe(2)
    const [first, second] = requests
    expect([second?.key, second?.port === first?.port]).toEqual([first?.key, false])
    await ann.goto(`http://127.0.0.1:${second?.port}`)
    await expect(ann.getByText('You won Etching in Art · $10 · Paid')).toBeVisible()
    expect(requests).toHaveLength(2)
  } finally {
    await Promise.all(browser.contexts().map(context => context.close()))
    await project.remove()
    provider.close().closeAllConnections()
  }
})
