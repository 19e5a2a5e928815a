/** The Live page checks consistency under traffic. */
import { expect } from '@playwright/test'
import { test } from './cluster.ts'

// A cluster of its own, on which no check has run yet.
test.use({ flags: '--nodes 3' })

test('the consistency check passes although the cluster is never idle', async ({ cluster, page }) => {
  const post = async (path: string) =>
    (await fetch(`${cluster.nodes[0]?.url}${path}`, { method: 'POST' })).text()
  await post('/payment/batch_init/10/100')
  let isWriting = true
  const writer = (async () => {
    while (isWriting) await post('/payment/add_funds/5/1')
  })()
  try {
    await page.goto('/')
    await expect(page.getByText('Consistency check passed')).toBeVisible()
    // Only the check of an idle cluster covers locks and reads.
    await expect(
      page.getByRole('listitem').filter({ hasText: /^(replicas equal|money|locks|reads)$/ }),
    ).toHaveText(['replicas equal', 'money'])
    await expect(page.getByRole('heading', { name: 'Healthy.' })).toBeVisible()
  } finally {
    isWriting = false
    await writer
  }
})
