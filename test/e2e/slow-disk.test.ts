/** The leader's disk is slowed from the dashboard, under load. */
import { expect } from '@playwright/test'
import type { TimeSliceView } from '../../dashboard/server/history/time-slice.view.ts'
import { checkAppearance } from './appearance.ts'
import { test } from './cluster.ts'

// A cluster of its own, because leadership returns to the slow member only after a while.
test.use({ flags: '--faults --nodes 3' })

test('a leader with a slow disk is named, and hands over', async ({ cluster, page }) => {
  const post = async (path: string): Promise<string> =>
    (await fetch(`${cluster.nodes[0]?.url}${path}`, { method: 'POST' })).text()
  await post('/payment/batch_init/10/100')
  await cluster.run('lead', 'orders.0', 'n2')
  let isWriting = true
  const writer = (async () => {
    while (isWriting) await post('/payment/add_funds/5/1')
  })()
  try {
    await page.goto('/')
    const box = page.getByRole('button', { name: 'Node n2, ready' })
    await box.click()
    await page.getByRole('menuitem', { name: 'Add 200 ms of disk latency' }).click()
    await expect(page.getByRole('heading', { name: 'n2 has a slow disk.' })).toBeVisible()
    await expect(page.getByText(/Its commits take .* Other nodes lead all groups\./)).toBeVisible()
    await expect(box.getByText('slow disk')).toBeVisible()
    await checkAppearance(page, 'slow-disk')
    expect(await cluster.run('status')).toContain('n2 has a slow disk.')
    expect(await cluster.run('events')).toMatch(
      /injected fault.*n[13] leads orders\.0, ballot \d+\.n[13]: n2 transferred leadership/s,
    )

    await page.getByRole('button', { name: 'Clear disk delay' }).first().click()
    await expect(page.getByRole('heading', { name: 'Healthy.' })).toBeVisible()
  } finally {
    isWriting = false
    await writer
  }
})

test('a stalled commit is named, and appears in the timeline once it has ended', async ({
  cluster,
  page,
}) => {
  await cluster.run('fault', 'slow-disk', 'n3', '60000')
  await cluster.run('kv', 'put', 'a', '1')
  await page.goto('/')
  await expect(page.getByText(/Its current commit has been running for/)).toBeVisible()
  const stalledAtMs = Date.now()
  await expect(page.getByRole('heading', { name: 'n3 has a slow disk.' })).toBeVisible()
  await cluster.run('fault', 'reset')

  const [fromMs, toMs] = [stalledAtMs - 3_000, stalledAtMs - 2_900]
  const overlapping = async (): Promise<string[]> => {
    const response = await page.request.get(`/api/views/closeup?from=${fromMs}&to=${toMs}`)
    const { fsyncs } = (await response.json()) as TimeSliceView
    return fsyncs.filter(fsync => fsync.fromMs < fromMs && fsync.toMs > toMs).map(({ node }) => node)
  }
  await expect.poll(overlapping).toContain('n3')
})
