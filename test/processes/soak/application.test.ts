/** A light, steady load on three members and a `connect` worker. */
import { globSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { grownSeries, type Sample } from '../../chaos/soak/series.ts'
import { longTestTimeoutMs } from '../../timeouts.ts'
import { HostCluster } from '../hosts.fixture.ts'

const minutes = setting('SYNOD_SOAK_MINUTES', 60)
const rate = setting('SYNOD_SOAK_RATE', 4)
/** Each sample forces a garbage collection in every process. */
const sampleCount = Math.max(12, Math.round(minutes))
const slackMiB = 2
/** The documented 96 MiB, and the headers of the files. */
const maxRecordingBytes = 97 << 20

function setting(name: string, fallback: number): number {
  const value = Number(process.env[name] ?? fallback)
  if (Number.isFinite(value) && value > 0) return value
  throw new Error(`${name} must be a positive number`)
}

/** The files of the flight recorder are ring buffers, which a light load takes days to fill. */
function diskBytes(folder: string, member: string): number {
  const files = globSync(`${member}-*/**`, { cwd: folder })
  const sizeOf = (isRecording: boolean): number =>
    files
      .filter(file => file.endsWith('.rec') === isRecording)
      .map(file => statSync(join(folder, file), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, size) => sum + size)
  expect(sizeOf(true), `the recordings of ${member}`).toBeLessThanOrEqual(maxRecordingBytes)
  return sizeOf(false)
}

test(
  'steady jobs, calls and subscriptions leave heap and disk level',
  async () => {
    const program = join(import.meta.dirname, 'host.fixture.ts')
    const cluster = new HostCluster(await freeBasePort(), program, { handlersFor: () => ({}) })
    await cluster.bootstrap()
    await cluster.startWorker('w1')
    await cluster.host('w1').request('schedule')
    const hosts = [...cluster.members, 'w1']
    const askAll = (name: string): Promise<number[]> =>
      Promise.all(hosts.map(host => cluster.host(host).request<number>(name)))
    const cpuMs = async (): Promise<number> => (await askAll('cpuMs')).reduce((sum, ms) => sum + ms)

    // The rounds are counted, so that a slow machine does the same work between two samples.
    const samples: Sample[] = []
    const startMs = performance.now()
    const runRound = (round: number): Promise<void> =>
      cluster.host(hosts[round % hosts.length] as string).request('round', round)
    let rounds = 0
    while (samples.length < sampleCount) {
      const [fromMs, fromCpuMs] = [performance.now(), await cpuMs()]
      while (rounds < ((samples.length + 1) / sampleCount) * minutes * 60 * rate) {
        await Promise.all(Array.from({ length: Math.ceil(rate) }, () => runRound(rounds++)))
        await sleep(Math.max(0, startMs + (rounds / rate) * 1_000 - performance.now()))
      }
      const cpuPercent = (100 * ((await cpuMs()) - fromCpuMs)) / (performance.now() - fromMs)
      const sample: Sample = Object.fromEntries([
        ...(await askAll('heapBytes')).map((bytes, at) => [`${hosts[at]} heap`, bytes / 2 ** 20]),
        ...cluster.members.map(member => [`${member} disk`, diskBytes(cluster.folder, member) / 2 ** 20]),
      ])
      samples.push(sample)
      const sizes = Object.entries(sample).map(([name, mib]) => `${name} ${mib.toFixed(1)}`)
      process.stdout.write(`${rounds} jobs; ${cpuPercent.toFixed(0)}% of a core; MiB: ${sizes.join(', ')}\n`)
    }

    await expect.poll(() => askAll('watched')).toEqual(hosts.map(() => rounds))
    expect(cluster.crashes).toEqual([])
    expect(grownSeries(samples, slackMiB)).toEqual([])
  },
  minutes * 60_000 + longTestTimeoutMs,
)
