/**
 * The cost of being watched: the same load while five Live pages are open, and while nobody looks. What counts is the
 * processor time of a checkout, for the nodes, the launcher and the dashboard together.
 */
import { once } from 'node:events'
import { WebSocket } from 'ws'
import { findCluster } from '../cli/src/admin-client/find-cluster.ts'
import { readRunning } from '../cluster/src/launcher/running.ts'
import { cpuSeconds } from './figures/cpu.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import type { Value } from './figures/value.ts'
import { checkouts } from './harness/cluster-loads.ts'
import { interleave, secondsOf } from './harness/interleave.ts'
import type { BenchOptions } from './harness/options.ts'
import { type SynodCluster, startSynod } from './harness/synod-cluster.ts'

const openPages = 5
/** The processor time of a watched checkout, as a multiple of the other's. */
const most = 1.03
const off = 'the same, not watched'

/** The views that a Live page follows: its verdict, its load, its score, and what happened. */
const watched = [
  { view: 'overview' },
  { view: 'load' },
  { view: 'past', query: { win: 310_000 } },
  { view: 'past', query: { win: 3_600_000 } },
]

export async function benchDashboard({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  const cluster = await startSynod()
  let pages: readonly WebSocket[] = []
  const close = () => {
    for (const page of pages) page.close()
  }
  const turn = async (on: boolean) => {
    close()
    pages = on ? await Promise.all(Array.from({ length: openPages }, () => openPage(cluster))) : []
  }
  try {
    progress('dashboard: checkouts')
    const running = readRunning(cluster.data)
    const beside = [running?.dashboardProcess?.pid, running?.launcher.pid].filter(pid => pid !== undefined)
    const load = checkouts(cluster, secondsOf({ seconds }), beside)
    const figure = await interleave({ what: 'checkout, 64 users', load, seconds, off, turn })
    return {
      bench: 'dashboard',
      title: `a cluster that ${openPages} pages watch, beside one that nobody watches`,
      figures: [figure],
      values: costOf(figure),
      notes: shareOf(cluster, beside),
    }
  } finally {
    close()
    await cluster.stop()
  }
}

/** Resolves when the page has seen everything once, as a page that is already open. */
async function openPage({ dashboard, data }: SynodCluster): Promise<WebSocket> {
  const { token } = await findCluster({ data })
  const headers = { Authorization: `Bearer ${token}` }
  const page = new WebSocket(new URL('/api/feed', dashboard.replace('http', 'ws')), { headers })
  await once(page, 'open')
  const missing = new Set(watched.keys())
  const whole = new Promise<void>((resolve, reject) => {
    page.once('close', code => reject(new Error(`the dashboard closed the feed of a page (${code})`)))
    page.on('message', text => {
      missing.delete((JSON.parse(String(text)) as { readonly id?: number }).id ?? -1)
      if (missing.size === 0) resolve()
    })
  })
  for (const [watch, wanted] of watched.entries()) page.send(JSON.stringify({ watch, ...wanted }))
  await whole
  return page
}

/** Without a value where processor time cannot be read. */
function costOf({ ours, peer }: Figure): readonly Value[] {
  if (ours.serverCpuUs === undefined || peer?.serverCpuUs === undefined) return []
  /** From microseconds each. */
  const thousand = (us: number) => us / 1_000
  const value = thousand(peer.serverCpuUs)
  return [
    {
      what: 'processor time of 1,000 checkouts',
      ours: thousand(ours.serverCpuUs),
      unit: 's',
      peer: { name: off, value },
      goal: Number((most * value).toFixed(3)),
    },
  ]
}

function shareOf({ nodes }: SynodCluster, beside: readonly number[]): readonly string[] {
  const own = cpuSeconds(beside)
  const theirs = cpuSeconds(nodes.map(node => node.pid))
  if (own === undefined || theirs === undefined) return []
  const share = ((100 * own) / theirs).toFixed(1)
  return [`Since the start, launcher and dashboard took ${share} % of the processor time of the nodes.`]
}
