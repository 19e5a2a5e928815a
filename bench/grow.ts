/**
 * `pnpm bench grow`: what a put costs the busiest node, while one cluster grows from three nodes to seven, and its balancer
 * spreads the keys. All nodes share this machine's cores, so the rate cannot grow here. On machines of their own, the
 * busiest node sets it.
 */
import { askAny } from '../cli/src/admin-client/ask-nodes.ts'
import { type FoundCluster, findCluster, request } from '../cli/src/admin-client/find-cluster.ts'
import { clusterProgram } from '../cli/src/cli-program.ts'
import type { Balance } from '../cluster/src/node/shards/balance.ts'
import { cpuSeconds } from './figures/cpu.ts'
import { type BenchReport, count } from './figures/figure.ts'
import type { Value } from './figures/value.ts'
import { run, runScript } from './harness/children.ts'
import type { BenchOptions } from './harness/options.ts'
import { startSynod } from './harness/synod-cluster.ts'
import type { PutResult } from './loads/put-load.ts'

const sizes = [3, 5, 7]
const keys = 100_000
const valueBytes = 100
/** So that each group has as much to put into one round as the only one had. */
const callersOfNode = 64
const warmUpSeconds = 10

export async function benchGrow({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  const { data, stop } = await startSynod()
  const call = (verb: string, ...args: readonly string[]) =>
    run(process.execPath, [clusterProgram, verb, '--data', data, ...args], { timeoutMs: 600_000 })
  const values: Value[] = []
  try {
    for (const size of sizes) {
      progress(`grow: ${size} nodes`)
      while ((await findCluster({ data })).nodes.length < size) await call('join')
      const found = await findCluster({ data })
      await puts(found, warmUpSeconds)
      let isEven = false
      const load = async () => {
        while (!isEven) await puts(found, warmUpSeconds)
      }
      const balance = call('balance', '--now').finally(() => {
        isEven = true
      })
      await Promise.all([balance, load()])
      await puts(found, warmUpSeconds)
      values.push(...(await measure(found, seconds)))
    }
  } finally {
    await stop()
  }
  const title = `puts of ${callersOfNode} callers a node to ${count(keys)} keys; the most that one node has or does`
  const withPeers = values.map((value, at) => {
    const first = values[at % (values.length / sizes.length)] as Value
    return value === first ? value : { ...value, peer: { name: `${sizes[0]} nodes`, value: first.ours } }
  })
  return { bench: 'grow', title, figures: [], values: withPeers, notes: [] }
}

function puts({ nodes }: FoundCluster, seconds: number): Promise<PutResult> {
  const urls = nodes.map(({ url }) => url)
  const load = { urls, callers: callersOfNode * urls.length, keys, valueBytes, warmUpSeconds: 0, seconds }
  return runScript<PutResult>('./loads/put-load.ts', load, (seconds + 30) * 1_000)
}

async function measure(found: FoundCluster, seconds: number): Promise<Value[]> {
  const look = () => Promise.all(found.nodes.map(({ url }) => usedBy(url, found)))
  const before = await look()
  const { done, failed, firstFailure } = await puts(found, seconds)
  if (failed > 0) throw new Error(`${failed} puts failed, the first with: ${firstFailure}`)
  const after = await look()
  const each = (of: 'us' | 'sent') => after.map((used, at) => (used[of] - (before[at]?.[of] ?? 0)) / done)
  const { nodes } = await askAny<Balance>(found, '/balance?fresh=true')
  const name = `${found.nodes.length} nodes`
  return [
    { what: `${name}: processor time for a put`, ours: Math.max(...each('us')), unit: 'µs' },
    {
      what: `${name}: the same on all nodes together`,
      ours: each('us').reduce((sum, us) => sum + us),
      unit: 'µs',
    },
    { what: `${name}: sent to other nodes for a put`, ours: Math.max(...each('sent')), unit: 'B' },
    { what: `${name}: data`, ours: Math.max(...nodes.map(({ bytes }) => bytes)) / 1e3, unit: 'kB' },
  ]
}

/** Since its start. */
async function usedBy(
  url: string,
  { token }: FoundCluster,
): Promise<{ readonly us: number; readonly sent: number }> {
  const { pid } = (await (await request(`${url}/admin/status`, { token })).json()) as { readonly pid: number }
  const metrics = await (await request(`${url}/metrics`, { token })).text()
  const sent = [...metrics.matchAll(/^synod_link_sent_bytes_total\S* (\S+)$/gm)].map(([, bytes]) =>
    Number(bytes),
  )
  return { us: (cpuSeconds([pid]) ?? Number.NaN) * 1e6, sent: sent.reduce((sum, bytes) => sum + bytes, 0) }
}
