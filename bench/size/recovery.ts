/** The parts of the size benchmark that copy all data: backup, restore, and the replacement of a replica. */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { linkBytesPerMs, SlowLink } from '../../test/processes/slow-link.fixture.ts'
import { count } from '../figures/figure.ts'
import type { Value } from '../figures/value.ts'
import { waitFor } from '../harness/wait.ts'
import { type SizeCluster, secondsOf, timeoutMs } from './cluster.ts'
import { peakRss, type SizeRun } from './parts.ts'

const maxTrafficRatio = 1.3
/** A transfer is stopped at this multiple of its data. */
const cutoffRatio = 3
/** An early release never finishes, so more data would only delay its cutoff. */
const maxPeerTransferActors = 40_000

const backupFile = ({ folder }: SizeCluster): string => join(folder, 'backup.synod')

async function backup(cluster: SizeCluster): Promise<Value[]> {
  const file = backupFile(cluster)
  return [
    {
      what: 'backup',
      ours: await secondsOf(() => cluster.call('n1', 'backup', file)),
      unit: 's',
    },
    {
      what: 'verify of the backup',
      ours: await secondsOf(() => cluster.cli('verify', file)),
      unit: 's',
    },
    peakRss('after the backup', await cluster.usage()),
  ]
}

/** Each side restores its own backup, because the generated one has an older format. */
async function restore(cluster: SizeCluster): Promise<Value[]> {
  const file = backupFile(cluster)
  if (!existsSync(file)) await cluster.call('n1', 'backup', file)
  return [
    { what: 'restore, until queries work', ours: await cluster.restore(file), unit: 's' },
    peakRss('after the restore', await cluster.usage()),
  ]
}

async function replace(cluster: SizeCluster): Promise<Value[]> {
  await cluster.erase(['n3'])
  const ours = await secondsOf(async () => {
    await cluster.start({}, ['n3'])
    await waitFor('the rows of n3', timeoutMs, async () => (await cluster.hasAllRows('n3')) || undefined, 100)
    await cluster.until('list')
  })
  return [
    { what: 'replacing a replica, until queries work', ours, unit: 's' },
    peakRss('after the replacement', await cluster.usage()),
  ]
}

const steps = { backup, restore, replace } as const
export const recoveryParts: readonly string[] = [...Object.keys(steps), 'transfer']

/** The sides run one after the other, so that neither competes with the background work of the other. */
export async function recovery(run: SizeRun): Promise<void> {
  const { parts, against, seed, large, report } = run
  const selected = Object.entries(steps).flatMap(([name, step]) => (parts.includes(name) ? [step] : []))
  const theirs: Value[] = []
  if (against !== undefined && selected.length > 0) {
    const cluster = await seed({ checkout: against.checkout })
    for (const step of selected) theirs.push(...(await step(cluster)))
    await cluster.remove()
  }
  for (const step of selected) {
    for (const ours of await step(await large())) {
      const value = theirs.find(({ what }) => what === ours.what)?.ours
      if (against === undefined || value === undefined) report(ours)
      else report({ ...ours, peer: { name: against.commit, value } })
    }
  }
  if (selected.length > 0) rmSync(backupFile(await large()), { force: true })
  if (parts.includes('transfer')) await transfer(run)
}

async function transfer({ actors, transferActors, against, large, seed, report }: SizeRun): Promise<void> {
  const cluster = transferActors === actors ? await large() : await seed({ actors: transferActors })
  const ours = await overSlowLink(cluster)
  if (transferActors !== actors) await cluster.remove()
  let peer: Value['peer']
  if (against !== undefined) {
    const released = await seed({
      checkout: against.checkout,
      actors: Math.min(transferActors, maxPeerTransferActors),
    })
    const { ratio, label } = await overSlowLink(released)
    peer = { name: `${against.commit}, ${label}`, value: ratio }
    await released.remove()
  }
  report(
    {
      what: `traffic / data at 16 Mbit/s and 70 ms, ${ours.label}`,
      ours: ours.ratio,
      unit: '×',
      goal: maxTrafficRatio,
      ...(peer && { peer }),
    },
    { what: 'duration of that transfer', ours: ours.seconds, unit: 's' },
    ours.rss,
  )
}

interface Transfer {
  /** All traffic between the members, divided by the data size that `status` reports. Infinite if the transfer stalled. */
  readonly ratio: number
  readonly seconds: number
  readonly label: string
  readonly rss: Value
}

async function overSlowLink(cluster: SizeCluster): Promise<Transfer> {
  const link = new SlowLink()
  await cluster.restartBehind(link)
  const dataBytes = await cluster.dataBytes('n1')
  const maxBytes = cutoffRatio * dataBytes
  await cluster.erase(['n3'])
  link.isSlow = true
  const startMs = performance.now()
  const maxMs = 60_000 + (2 * maxBytes) / linkBytesPerMs
  await cluster.start({}, ['n3'])
  const outcome = await waitFor(
    'the transfer',
    Number.POSITIVE_INFINITY,
    async () => {
      if (await cluster.hasAllRows('n3')) return 'finished'
      if (link.bytes >= maxBytes) return 'stopped unfinished'
      return performance.now() - startMs > maxMs ? 'stalled' : undefined
    },
    200,
  )
  const result = {
    ratio: outcome === 'stalled' ? Number.POSITIVE_INFINITY : link.bytes / dataBytes,
    seconds: (performance.now() - startMs) / 1_000,
    label: `${count(dataBytes / 1e6)} MB${outcome === 'finished' ? '' : `, ${outcome}`}`,
    rss: peakRss('after the transfer', await cluster.usage()),
  }
  await cluster.restartBehind(undefined)
  return result
}
