/** What people do with the dashboard from their first visit on, each as one path over several pages. */
import { expect, type Page } from '@playwright/test'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import type { PastView } from '../../dashboard/server/history/past.view.ts'
import { coverageOf, pointsOf } from '../../dashboard/web/timeline/figures.ts'
import { test } from './cluster.ts'

const heading = (page: Page, name: string | RegExp) =>
  expect(page.getByRole('heading', { name })).toBeVisible()
const firstSteps = (page: Page) => page.getByRole('list', { name: 'Getting started' }).getByRole('listitem')
const ticked = (page: Page) => firstSteps(page).getByRole('img', { name: 'OK' })

test('the first visit: an order, its story, its trace, and back', async ({ cluster, page }) => {
  // Only messages between nodes travel over the map.
  await cluster.run('lead', 'orders.0', 'n1')
  await cluster.run('lead', 'stock.0', 'n2')
  await page.goto(cluster.dashboard)
  await heading(page, 'Healthy.')
  await expect(firstSteps(page)).toHaveCount(5)
  await expect(ticked(page)).toHaveCount(0)

  // A sentence of the replay is shown for a second or two. So its clock stands still, and the test sets it.
  const browser = await page.context().newCDPSession(page)
  await browser.send('Animation.setPlaybackRate', { playbackRate: 0 })
  await page.getByRole('button', { name: 'Place an order' }).click()
  await expect(page.getByText('prepare', { exact: true })).not.toHaveCount(0)
  const sentence = page.getByText(/^n\d asks stock\.0 to prepare/)
  await expect(sentence).toHaveCSS('opacity', '0')
  await sentence.evaluate(element => {
    const [animation] = element.getAnimations()
    animation.currentTime = animation.effect.getTiming().delay + 1
  })
  await expect(sentence).toHaveCSS('opacity', '1')
  await browser.send('Animation.setPlaybackRate', { playbackRate: 1 })
  await page.getByRole('link', { name: /^Paid/ }).click()
  await heading(page, /^Checkout .* committed in/)
  await expect(
    page.getByRole('figure', { name: /orders\.0 ends as committed.*stock\.0 ends as/ }),
  ).toBeVisible()
  const messages = page.getByRole('figure', { name: /^[1-9]\d* messages \(0 lost\)/ })
  await messages.getByRole('button', { name: 'table' }).click()
  await expect(messages.getByRole('row').filter({ hasText: /orders\.0 asks stock\.0/ })).not.toHaveCount(0)
  const changed = page.getByRole('region', { name: 'Changes' }).getByRole('listitem')
  await expect(changed.filter({ hasText: 'payment/' })).toContainText('100 → 74')

  await page.getByRole('button', { name: 'Show spans' }).click()
  const spans = page.getByRole('region', { name: 'Trace' }).getByRole('listitem')
  await expect(spans.filter({ hasText: 'submit to orders.0' }).first()).toBeVisible()
  await expect(spans.filter({ hasText: 'vote' })).not.toHaveCount(0)

  // The story has shown its own moment, which nobody has chosen.
  await page.getByRole('link', { name: 'Live', exact: true }).click()
  await heading(page, 'Healthy.')
  await expect(page.getByRole('button', { name: 'Place an order' })).toBeEnabled()
  await expect(ticked(page)).toHaveCount(2)
})

test('a leader dies under load: another one leads, and in the end money and goods are proved', {
  tag: '@quick',
}, async ({ page }) => {
  const leader = page.getByRole('button', { name: /^Node / }).filter({ hasText: /orders\.0\s*leader/ })
  await page.goto('/')
  await page.getByRole('button', { name: 'Start load' }).click()
  await expect(page.getByRole('contentinfo')).toContainText(/[1-9]\d*\s*checkouts\/s/)
  const first = (await leader.getAttribute('aria-label')) ?? ''

  // By name, because leadership may move at any time.
  await page.getByRole('button', { name: first, exact: true }).click()
  await page.getByRole('menuitem', { name: 'Kill' }).click()
  await heading(page, 'One node is down.')
  await expect(page.getByText(/all \d+ groups have a leader/i)).toBeVisible()
  await expect(leader).toHaveAccessibleName(/, ready$/)

  await page.getByRole('button', { name: /^Restart n/ }).click()
  await heading(page, 'Healthy.')
  await expect(ticked(page)).toHaveCount(1)
  await page.getByRole('link', { name: 'Inspect failover' }).first().click()
  await heading(page, /^n\d takes over .* from n\d$/)
  await page.getByRole('link', { name: 'Live', exact: true }).click()
  await expect(ticked(page)).toHaveCount(2)
  await page.getByRole('button', { name: 'Stop load' }).click()
  await expect(page.getByRole('button', { name: 'Start load' })).toBeVisible()
  // A proof that meets a late command is tried again after 20 s.
  await expect(ticked(page)).toHaveCount(3, { timeout: 90_000 })
  await expect(page.getByText(/^Consistency check passed/)).toBeVisible()
  for (const check of ['money', 'goods']) {
    const result = page.getByRole('listitem').filter({ hasText: check })
    await expect(result.getByRole('img', { name: 'OK' })).toBeVisible()
  }
  // The newest is the first. Another test may have killed a node before.
  const death = page.getByRole('article', { name: /^n\d failed\. Failover to .* took/ }).first()
  await expect(death).toContainText('0 orders lost')
  const download = page.waitForEvent('download')
  await death.getByRole('button', { name: 'Save image' }).click()
  expect((await download).suggestedFilename()).toMatch(/^synod-takeover-.*\.png$/)
})

test('the coordinator dies after prepare: a checkout is in doubt, and then settled', async ({
  cluster,
  page,
}) => {
  // A lead that was asked for is not handed back.
  await cluster.run('lead', 'orders.0', 'n1')
  await page.goto('/')
  await page.getByRole('button', { name: 'Place an order' }).click()
  await page.getByRole('link', { name: /^Paid/ }).click()
  // Nobody can take over, so the doubt lasts until a person has seen it.
  for (const type of ['preVote', 'preVoted']) await cluster.run('fault', 'drop', '--type', type)
  await page.getByRole('button', { name: 'Repeat and kill n1' }).click()
  await page.getByRole('menuitem', { name: 'before the commit decision' }).click()

  await page.getByRole('link', { name: 'Traces', exact: true }).click()
  await heading(page, '1 transaction in doubt')
  const doubtful = page.getByRole('listitem').filter({ hasText: 'stock.0: prepared' })
  await expect(doubtful).toHaveCount(1)

  await page.getByRole('button', { name: 'Clear injected faults' }).click()
  await heading(page, 'No transactions in doubt')
  await expect(doubtful).toHaveCount(0)
})

test('a node is paused on the map, and resumed', async ({ page }) => {
  await page.goto('/')
  await page.getByRole('button', { name: 'Node n3, ready' }).click()
  await page.getByRole('menuitem', { name: 'Pause' }).click()
  const paused = page.getByRole('button', { name: 'Node n3, paused' })
  await heading(page, 'One node is down.')
  await paused.click()
  await page.getByRole('menuitem', { name: 'Resume' }).click()
  await expect(page.getByRole('button', { name: 'Node n3, ready' })).toBeVisible()
  await heading(page, 'Healthy.')
})

test('the dashboard dies: the open page recovers, and knows what happened meanwhile', async ({
  cluster,
  page,
}) => {
  const dashboard = () => readRunning(cluster.data)?.dashboardProcess?.pid ?? Number.NaN
  const events = page.getByRole('listitem').filter({ has: page.getByRole('time') })
  await page.goto('/')
  await heading(page, 'Healthy.')
  const starts = events.filter({ hasText: 'is ready' })
  await expect(starts).not.toHaveCount(0)
  const [known, first] = [await starts.allTextContents(), dashboard()]

  const killedMs = Date.now()
  process.kill(first, 'SIGKILL')
  await cluster.run('fault', 'kill', 'n3')
  await heading(page, 'One node is down.')
  expect(dashboard()).not.toBe(first)
  await expect(events.filter({ hasText: 'n3 exited' })).not.toHaveCount(0)
  expect(await starts.allTextContents()).toEqual(expect.arrayContaining(known))
  const heard = async () => {
    const past = (await (await page.request.get('/api/views/past')).json()) as PastView
    const { span, gaps } = coverageOf(pointsOf(past, { node: 'n2' }), past.stepMs, past.nowMs, past.nowMs)
    // An earlier test may have killed n2 in the same cluster.
    return { span, gaps: gaps.filter(({ toMs }) => toMs > killedMs) }
  }
  await expect.poll(heard).toMatchObject({ span: { fromMs: expect.any(Number) }, gaps: [] })

  await page.getByRole('button', { name: 'Restart n3' }).click()
  await heading(page, 'Healthy.')
})
