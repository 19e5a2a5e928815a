/** `cluster events`: the story of the cluster, from the tapes of its nodes and of the launcher. */

import { Failure } from '@synod/cluster/process/failure.ts'
import { type ClusterEvent, clusterEvents } from '@synod/cluster/recording/event-log/events.ts'
import { eventLogNotes } from '@synod/cluster/recording/event-log/notes.ts'
import type { Block } from '@synod/runtime/host'
import { nodeNamed } from '../admin-client/ask-nodes.ts'
import { fetchEventLogs, newestBlocks } from '../admin-client/event-logs.ts'
import {
  type FoundCluster,
  findCluster,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import { past, within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { colour, print, printable, printJson, timeOfDay } from '../program/output.ts'

interface Options extends WhereOptions {
  readonly json?: true
  readonly follow?: true
  readonly node?: string
  readonly last?: number
  readonly limit: number
  readonly file?: string
}
const pollMs = 500
/** An event is printed this much later, because other nodes may tell more about it. */
const settleMs = 700
/** What came before an event may explain it. */
const contextMs = 60_000
const firstLooks = [600_000, 7_200_000]
const maxEvents = 1000

export const events: CommandDefinition = {
  examples: [
    'events',
    'events --follow',
    'events --last 5m',
    'events --node n2 --limit 50 --json',
    'events --file slow.rec',
  ],
  define(command) {
    whereOptions(command)
      .option('--follow', 'stream new events until Ctrl-C')
      .option('--last <time>', 'only events within this duration, such as 30s, 5m or 2h', past)
      .option('--node <node>', 'only events on this node')
      .option('--limit <n>', 'number of most recent events to show', within(1, maxEvents), 30)
      .option('--file <file>', 'read a saved recording instead of a cluster')
      .option('--json', 'print one JSON object per line')
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  if (options.file !== undefined) {
    await showFile(options.file, options)
    return
  }
  const found = await findCluster(options)
  if (options.node !== undefined) nodeNamed(found, options.node)
  const first = await newest(found, options)
  show(first.slice(-options.limit), options)
  if (options.follow !== true) return
  await follow(found, options, new Set(first.map(({ id }) => id)))
}

/** Also of a simulation: it notes lives and faults as a launcher does. */
async function showFile(file: string, options: Options): Promise<void> {
  if (options.follow === true) throw usageError('--follow cannot be used with --file')
  const { savedBlocks } = await import('../admin-client/recorded-file.ts')
  const events = clusterEvents(eventLogNotes(savedBlocks(file)))
  const fromMs = options.last === undefined ? 0 : (events.at(-1)?.atMs ?? 0) - options.last
  show(select(events, options, fromMs).slice(-options.limit), options)
}

async function follow(first: FoundCluster, options: Options, printed: Set<string>): Promise<never> {
  let found = first
  let blocks: Block[] = []
  for (;;) {
    await new Promise(resolve => setTimeout(resolve, pollMs))
    found = await findAgain(found, options)
    const nowMs = Date.now()
    blocks = newestBlocks([...blocks, ...(await fetchEventLogs(found, nowMs - contextMs))], nowMs - contextMs)
    const news = select(clusterEvents(eventLogNotes(blocks)), options, nowMs - contextMs / 2)
    const settled = news.filter(({ id, atMs }) => atMs < nowMs - settleMs && !printed.has(id))
    for (const { id } of settled) printed.add(id)
    show(settled, options)
  }
}

/** A cluster that was started again has another launcher. */
async function findAgain(found: FoundCluster, options: Options): Promise<FoundCluster> {
  if (options.url !== undefined) return found
  try {
    return await findCluster(options)
  } catch (error) {
    if (error instanceof Failure) return found
    throw error
  }
}

/** Usually the last minutes hold enough events. The whole tape has hours of figures between them. */
async function newest(found: FoundCluster, options: Options): Promise<ClusterEvent[]> {
  if (options.last !== undefined) return story(found, options, Date.now() - options.last)
  for (const lastMs of firstLooks) {
    const events = await story(found, options, Date.now() - lastMs)
    if (events.length >= options.limit) return events
  }
  return story(found, options, 0)
}

async function story(found: FoundCluster, options: Options, fromMs: number): Promise<ClusterEvent[]> {
  const notes = eventLogNotes(await fetchEventLogs(found, fromMs - contextMs))
  return select(clusterEvents(notes), options, fromMs)
}

function select(events: readonly ClusterEvent[], { node }: Options, fromMs: number): ClusterEvent[] {
  return events.filter(({ of, atMs }) => atMs >= fromMs && (node === undefined || of === node || of === ''))
}

function show(events: readonly ClusterEvent[], { json }: Options): void {
  for (const event of events) {
    if (json === true) printJson(event)
    else {
      const why = event.why === undefined ? '' : `: ${event.why}`
      print(`${colour.dim(timeOfDay(event.atMs))}  ${printable(event.text)}${why}`)
    }
  }
}
