/**
 * `synod import` of a CSV file, compared with a client that writes the same rows. Each gets a new cluster. The imported actors
 * are then checked and migrated.
 */
import { createWriteStream } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { clusterProgram } from '../cli/src/cli-program.ts'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { type BenchReport, count, type Figure } from './figures/figure.ts'
import { keepScript, run } from './harness/children.ts'
import { scratchFolder } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { freePorts } from './harness/ports.ts'
import { startSynod } from './harness/synod-cluster.ts'
import { Customer, callers, customer, type ImportKind, type ImportLoad } from './loads/import-load.ts'
import { names, secondsOf, timeoutMs } from './size/cluster.ts'

export const importParts: readonly ImportKind[] = ['keys', 'actors']
export const defaultRecords = 1_000_000
const heapMb = 256
const heapFlag = `--max-old-space-size=${heapMb}`
const loadScript = './loads/import-load.ts'

interface Started {
  readonly urls: readonly string[]
  stop(): Promise<void>
}

export async function benchImport({
  records: rows = defaultRecords,
  parts = importParts,
  progress,
}: BenchOptions): Promise<BenchReport> {
  const folder = scratchFolder('import')
  const file = join(folder, 'customers.csv')
  const figures: Figure[] = []
  try {
    await pipeline(csvLines(rows), createWriteStream(file))
    for (const kind of importParts.filter(one => parts.includes(one))) {
      progress(`import: ${kind}`)
      const ours = await onNewCluster(kind, async urls => {
        const seconds = await secondsOf(() => importFile(file, kind, urls, rows))
        if (kind === 'actors') figures.push(...(await migrationFigures(urls, rows, seconds, folder)))
        return seconds
      })
      progress(`import: ${kind}, by ${callers} callers`)
      const peer = await onNewCluster(kind, urls => secondsOf(() => runCallers({ kind, urls, rows })))
      figures.push({
        what: kind,
        ours: { rate: rows / ours },
        peer: { name: `${callers} callers`, rate: rows / peer },
        floor: { ratio: 2 },
      })
    }
  } finally {
    removeFolder(folder)
  }
  const title = `${count(rows)} CSV rows, 3 nodes, a heap of ${heapMb} MB in every process`
  const notes = [
    'both times include the start of the process; the callers generate their rows, and parse no file',
  ]
  return { bench: 'import', title, figures, notes }
}

function* csvLines(rows: number): Generator<string> {
  yield `id,${Object.keys(customer(0)[1]).join()}\n`
  for (let number = 0; number < rows; number++) {
    const [key, state] = customer(number)
    yield `${key},${Object.values(state).join()}\n`
  }
}

async function importFile(
  file: string,
  kind: ImportKind,
  [url = '']: readonly string[],
  rows: number,
): Promise<void> {
  const target =
    kind === 'keys' ? [] : ['--type', Customer.type, '--module', join(import.meta.dirname, loadScript)]
  const output = await run(
    process.execPath,
    [heapFlag, clusterProgram, 'import', file, '--url', url, '--json', ...target],
    { timeoutMs },
  )
  if (JSON.parse(output).created !== rows) throw new Error(`the import is incomplete: ${output}`)
}

/** `app check` and `app migrate` of the imported actors. The members keep the earlier version, hence `--force`. */
async function migrationFigures(
  [url = '']: readonly string[],
  rows: number,
  importSeconds: number,
  folder: string,
): Promise<Figure[]> {
  const module = ['--module', join(import.meta.dirname, 'loads/next-customer.ts')]
  const rateOf = async (...args: string[]): Promise<number> =>
    rows /
    (await secondsOf(() =>
      run(process.execPath, [heapFlag, clusterProgram, ...args, '--url', url], { timeoutMs }),
    ))
  const exported = { name: 'export', rate: await rateOf('export', '--output', join(folder, 'export.ndjson')) }
  const checked = { rate: await rateOf('app', 'check', ...module) }
  const migrated = { rate: await rateOf('app', 'migrate', '--force', ...module) }
  return [
    { what: 'app check', ours: checked, peer: exported, floor: { ratio: 0.5 } },
    {
      what: 'app migrate',
      ours: migrated,
      peer: { name: 'import', rate: rows / importSeconds },
      floor: { ratio: 0.7 },
    },
  ]
}

async function runCallers(load: ImportLoad): Promise<void> {
  const client = keepScript(loadScript, [heapFlag])
  await client.ask(load, timeoutMs).finally(client.stop)
}

async function onNewCluster(
  kind: ImportKind,
  work: (urls: readonly string[]) => Promise<number>,
): Promise<number> {
  const { urls, stop } = await (kind === 'keys' ? startCluster() : startMembers())
  return work(urls).finally(stop)
}

async function startCluster(): Promise<Started> {
  const { nodes, stop } = await startSynod({ heapMb })
  return { urls: nodes.map(({ url }) => url), stop }
}

async function startMembers(): Promise<Started> {
  const folder = scratchFolder('members')
  const port = await freePorts(names.length)
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${port + at}`]))
  const processes = await Promise.all(
    names.map(async name => {
      const member = keepScript(loadScript, [heapFlag])
      await member.ask(
        { kind: 'member', name, members, data: join(folder, name) } satisfies ImportLoad,
        timeoutMs,
      )
      return member
    }),
  )
  return {
    urls: Object.values(members).map(address => `http://${address}/_synod`),
    async stop() {
      await Promise.all(processes.map(member => member.stop()))
      removeFolder(folder)
    },
  }
}
