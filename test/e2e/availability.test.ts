/** For each kind of fault, with and without a launcher: what the Live page says, compared with what a client observes. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, type Page } from '@playwright/test'
import type { FaultOrderInput, Overview } from '../../cli/src/overview/index.ts'
import type { PastView } from '../../dashboard/server/history/past.view.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { type FaultyCluster, withLauncher, withoutLauncher } from './faulty-clusters.ts'

interface Write {
  /** 0 without a response. */
  readonly status: number
  readonly sentMs: number
  readonly endedMs: number
}

async function write(url: string): Promise<Write> {
  const sentMs = Date.now()
  const init = { method: 'PUT', body: '1', signal: AbortSignal.timeout(15_000) }
  const status = await asOwner(`${url}/kv/kv/${Math.random()}`, init).then(
    response => response.text().then(() => response.status),
    () => 0,
  )
  return { status, sentMs, endedMs: Date.now() }
}

async function view<Value>(page: Page, { dashboard }: FaultyCluster, name: string): Promise<Value> {
  return (await page.request.get(`${dashboard}/api/views/${name}`, { failOnStatusCode: true })).json()
}

/** `victim` leads kv.0 when the fault starts. The client writes through `entry`. */
type Roles = Readonly<Record<'victim' | 'other' | 'entry', string>>

interface Case {
  readonly faults: (roles: Roles) => readonly FaultOrderInput[]
  readonly status: (roles: Roles) => string
  /** Which nodes reject or fail a write while the fault lasts. */
  readonly failing?: readonly (keyof Roles)[]
  /** The victim's state in the map's box, and beside its lane in the timeline. */
  readonly drawn?: readonly [map: RegExp, timeline: RegExp]
  readonly link?: RegExp
  readonly minWriteMs?: number
}

const cases: Readonly<Record<string, Case>> = {
  'a killed leader': {
    faults: ({ victim }) => [{ kind: 'kill', node: victim }],
    status: () => 'One node is down.',
    failing: ['victim'],
    drawn: [/down for/, /^(killed|down)$/],
  },
  'a paused leader': {
    faults: ({ victim }) => [{ kind: 'pause', node: victim }],
    status: () => 'One node is down.',
    failing: ['victim'],
    drawn: [/(paused|down) for/, /^(paused|down)$/],
  },
  'a killed majority': {
    faults: ({ victim, other }) => [victim, other].map(node => ({ kind: 'kill', node })),
    status: () => 'The cluster is unavailable.',
    failing: ['victim', 'other', 'entry'],
    drawn: [/down for/, /^(killed|down)$/],
  },
  'a partition': {
    faults: ({ victim, other, entry }) => [{ kind: 'partition', sides: [[victim], [other, entry]] }],
    status: ({ victim }) => `${victim} is isolated.`,
    failing: ['victim'],
    drawn: [/isolated/, /^isolated$/],
    link: /^cut/,
  },
  'the loss of every message to a node': {
    faults: ({ victim }) => [{ kind: 'drop', to: victim }],
    status: ({ victim }) => `${victim} is isolated.`,
    failing: ['victim'],
    drawn: [/isolated/, /^isolated$/],
    link: /100% lost toward/,
  },
  'the loss of some messages': {
    faults: () => [{ kind: 'drop', probability: 0.05 }],
    status: () => 'Messages are lost.',
    link: /5% lost/,
  },
  'delayed messages': {
    faults: () => [{ kind: 'delay', delayMs: 200 }],
    status: () => 'Messages are delayed.',
    link: /^([4-9]\d\d ms|[\d.]+ s)/,
    // Timers may fire a millisecond early.
    minWriteMs: 395,
  },
  'reordered messages': { faults: () => [{ kind: 'reorder' }], status: () => 'Messages are delayed.' },
  'duplicated messages': { faults: () => [{ kind: 'duplicate' }], status: () => 'Messages are duplicated.' },
  'a slow disk': {
    faults: ({ victim }) => [{ kind: 'slow-disk', node: victim, delayMs: 200 }],
    status: ({ victim }) => `${victim} has a slow disk.`,
  },
}

/** The processes share a clock, but their records are aligned by measured offsets. */
const clockErrorMs = 50

async function compare(page: Page, site: FaultyCluster, expected: Case): Promise<void> {
  const healthy = page.getByRole('heading', { name: 'Healthy.' })
  await page.goto(`${site.dashboard}/?win=60000`)
  await expect(healthy).toBeVisible()
  const victim = (await view<Overview>(page, site, 'overview')).groups['kv.0']?.leader ?? 'n1'
  const [other = '', entry = ''] = ['n1', 'n2', 'n3'].filter(id => id !== victim)
  const roles = { victim, other, entry }
  const writes: Promise<Write>[] = []
  const writer = setInterval(() => writes.push(write(site.urlOf(entry))), 100)
  const histories: PastView[] = []
  try {
    // The dashboard's last record of the victim is then older than the fault.
    await sleep(1_500)
    for (const order of expected.faults(roles)) await site.inject(order)
    await expect(page.locator('[aria-live]', { has: page.locator('h1') })).toContainText(
      expected.status(roles),
    )
    await checkDrawing(page, victim, expected)
    await checkWrites(page, site, roles, expected)
    await expect(healthy).toBeHidden()
    histories.push(await view(page, site, 'past'))
    await site.reset()
    await expect.poll(async () => (await write(site.urlOf(victim))).status).toBe(200)
    await expect(healthy).toBeVisible()
  } finally {
    clearInterval(writer)
  }
  const succeeded = (await Promise.all(writes)).filter(({ status }) => status === 200)
  // A node that has returned adds its own records, so the history is checked before and after.
  histories.push(await view(page, site, 'past'))
  for (const { unavailable, nowMs } of histories) {
    const outages = Object.values(unavailable).filter(({ group }) => group === 'kv.0')
    const during = succeeded.filter(({ sentMs, endedMs }) =>
      outages.some(
        ({ fromMs, toMs = nowMs }) => sentMs > fromMs + clockErrorMs && endedMs < toMs - clockErrorMs,
      ),
    )
    expect(during, `writes that succeeded within ${JSON.stringify(outages)}`).toEqual([])
  }
}

async function checkDrawing(page: Page, victim: string, { drawn, link }: Case): Promise<void> {
  if (link !== undefined)
    await expect(page.getByRole('button', { name: new RegExp(`^Link between.*${victim}`) })).toHaveText([
      link,
      link,
    ])
  if (drawn === undefined) return
  await expect(page.getByRole('button', { name: `Node ${victim},` })).toContainText(drawn[0])
  await expect(page.locator(`[data-lane="${victim}"]`)).toHaveText(drawn[1])
}

async function checkWrites(page: Page, site: FaultyCluster, roles: Roles, expected: Case): Promise<void> {
  const { failing = [], minWriteMs = 0 } = expected
  const fails = async (role: keyof Roles) =>
    expect((await write(site.urlOf(roles[role]))).status, role).not.toBe(200)
  await Promise.all(failing.map(fails))
  if (failing.includes('entry')) {
    await expect(page.getByText('the outcome is unknown')).toBeVisible()
    await expect(page.getByRole('link', { name: /Total outage.*ongoing/ })).toBeVisible()
    // Nothing overflows a node's box while it counts failed and pending requests.
    const overflows = await page
      .getByRole('button', { name: `Node ${roles.entry},` })
      .evaluate(box => box.scrollHeight > box.clientHeight || box.scrollWidth > box.clientWidth)
    expect(overflows).toBe(false)
    return
  }
  await expect(async () => {
    const { status, sentMs, endedMs } = await write(site.urlOf(roles.entry))
    expect(status).toBe(200)
    expect(endedMs - sentMs).toBeGreaterThanOrEqual(minWriteMs)
  }).toPass()
}

for (const [deployment, test] of [
  ['with a launcher', withLauncher],
  ['without a launcher', withoutLauncher as unknown as typeof withLauncher],
] as const) {
  test.describe(deployment, () => {
    test.slow()
    for (const [name, expected] of Object.entries(cases))
      test(`the page agrees with a client about ${name}`, ({ page, site }) => compare(page, site, expected))

    test('a fault that has expired is no longer active', async ({ page, site }) => {
      await page.goto(site.dashboard)
      const startMs = Date.now()
      await site.inject({ kind: 'duplicate', to: 'n1', durationMs: 3_000 })
      const recent = async () =>
        Object.values((await view<PastView>(page, site, 'past')).faults).filter(
          ({ fromMs }) => fromMs > startMs - clockErrorMs,
        )
      await expect.poll(recent).toMatchObject([{ toMs: expect.any(Number) }])
      await expect(page.getByRole('banner')).toContainText('No injected faults')
      await expect(page.getByRole('heading', { name: 'Healthy.' })).toBeVisible()
    })

    test('a page that is signed out says how to sign in', async ({ page, site }) => {
      const sockets: { close(): Promise<void> }[] = []
      await page.routeWebSocket(/\/api\/feed/, socket => void sockets.push(socket.connectToServer()))
      await page.goto(site.dashboard)
      await expect(page.getByRole('heading', { name: 'Healthy.' })).toBeVisible()
      await page.context().clearCookies()
      await sockets[0]?.close()
      await expect(page.getByRole('heading', { name: 'Sign in to view this cluster.' })).toBeVisible()
      await expect(page.locator('code')).toHaveText([/ link --url \d+$/, / token --url \d+$/])
    })
  })
}
