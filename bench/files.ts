/** Uploads and downloads, compared with the same chunks in a table of PostgreSQL. */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import pg from 'pg'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { fileLimits } from '../library/src/data/files/model/format.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import type { Value } from './figures/value.ts'
import { keepScript } from './harness/children.ts'
import { scratchFolder } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { freePorts } from './harness/ports.ts'
import type { FilesCommand, FilesReport } from './loads/files-load.ts'
import { findPostgres, missingPostgres, startPostgres } from './peers/postgres.ts'

const fileMiB = 8
const fileBytes = fileMiB << 20
const timeoutMs = 600_000
const layouts = [
  { what: 'one process', members: 1, isClient: false },
  { what: 'three members', members: 3, isClient: false },
  { what: 'three members, through connect', members: 3, isClient: true },
] as const

interface Rates {
  readonly upload: number
  readonly download: number
}

/** It stores one file for each of `seconds`, so that the disk space is bounded. */
export async function benchFiles({ seconds: files, progress }: BenchOptions): Promise<BenchReport> {
  const figures: Figure[] = []
  const values: Value[] = []
  const peers = new Map<number, Rates & { readonly name: string }>()
  for (const { what, members, isClient } of layouts) {
    progress(`files: ${what}`)
    const ours = await measureSynod(members, isClient, files)
    if (findPostgres() && !peers.has(members)) peers.set(members, await measurePostgres(members, files))
    const peer = peers.get(members)
    for (const phase of ['upload', 'download'] as const)
      figures.push({
        what: `${phase}, ${what}`,
        ours: { rate: ours[phase] },
        ...(peer && { peer: { name: peer.name, rate: peer[phase] } }),
        ...(phase === 'upload' && { floor: { rate: 10 } }),
      })
    for (const [phase, stallMs] of ours.stalls)
      values.push({ what: `longest stall: ${phase}, ${what}`, ours: stallMs, unit: 'ms', goal: 50 })
    values.push({ what: `largest heap, ${what}`, ours: ours.heapBytes / 1e6, unit: 'MB' })
  }
  return {
    bench: 'files',
    title: `MiB per second, with ${files} files of ${fileMiB} MiB, one at a time`,
    figures,
    values,
    notes: [
      peers.size > 0 ? 'PostgreSQL commits each chunk as a bytea, and reads two at a time' : missingPostgres,
      'each process has a heap of 256 MB; a stall is the CPU time of its main thread between two turns of the event loop',
    ],
  }
}

async function rateOf(files: number, work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return (1_000 * files * fileMiB) / (performance.now() - startMs)
}

async function measureSynod(
  count: number,
  isClient: boolean,
  files: number,
): Promise<Rates & { readonly stalls: ReadonlyMap<string, number>; readonly heapBytes: number }> {
  const [folder, port] = [scratchFolder('files'), await freePorts(count)]
  const names = Array.from({ length: count }, (_, at) => `n${at + 1}`)
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${port + at}`]))
  const processes: ReturnType<typeof keepScript<FilesReport>>[] = []
  const start = (name?: string): Promise<unknown> => {
    const script = keepScript<FilesReport>('./loads/files-load.ts', ['--max-old-space-size=256'])
    processes.unshift(script)
    const data = join(folder, name ?? '')
    return script.ask({ type: 'start', members, name, data } satisfies FilesCommand, timeoutMs)
  }
  const stalls = new Map<string, number>()
  let heapBytes = 0
  const measure = async (command: FilesCommand): Promise<number> => {
    const rate = await rateOf(files, async () => processes[0]?.ask(command, timeoutMs))
    const reports = await Promise.all(processes.map(one => one.ask({ type: 'report' }, timeoutMs)))
    stalls.set(command.type, Math.max(...reports.map(one => one.stallMs)))
    heapBytes = Math.max(heapBytes, ...reports.map(one => one.heapBytes))
    return rate
  }
  const round = async (size: number): Promise<Rates> => {
    const upload = await measure({ type: 'upload', files: size, fileBytes })
    const download = await measure({ type: 'download' })
    await measure({ type: 'delete' })
    return { upload, download }
  }
  try {
    await Promise.all(names.map(start))
    if (isClient) await start()
    // The first round compiles the code.
    await round(1)
    return { ...(await round(files)), stalls, heapBytes }
  } finally {
    await Promise.all(processes.map(one => one.stop()))
    removeFolder(folder)
  }
}

async function measurePostgres(servers: number, files: number): Promise<Rates & { readonly name: string }> {
  const schema = `create table chunks (id int primary key, bytes bytea);
    alter table chunks alter bytes set storage external;`
  const peer = await startPostgres({ schema, users: 1, isAlone: servers === 1 })
  const client = new pg.Client({ connectionString: peer.url })
  const chunk = randomBytes(fileLimits.chunkBytes)
  const chunks = Math.ceil((files * fileBytes) / chunk.length)
  const [insert, select] = [
    'insert into chunks values ($1, $2)',
    'select bytes from chunks where id in ($1, $2)',
  ]
  try {
    await client.connect()
    const upload = await rateOf(files, async () => {
      for (let id = 0; id < chunks; id++)
        await client.query({ name: 'insert', text: insert, values: [id, chunk] })
    })
    const download = await rateOf(files, async () => {
      for (let id = 0; id < chunks; id += 2)
        await client.query({ name: 'select', text: select, values: [id, id + 1] })
    })
    return { name: servers === 1 ? peer.name : `${peer.name}, two synchronous standbys`, upload, download }
  } finally {
    await client.end()
    peer.stop()
  }
}
