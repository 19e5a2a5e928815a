/** `cluster record`: saves the recordings of all nodes in one file, for a bug report or for later. */
import { resolve } from 'node:path'
import { duration } from '@synod/cluster/text/format.ts'
import { Option } from 'commander'
import {
  type FoundCluster,
  findCluster,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import { warnMissing } from '../format/request.ts'
import { past } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printJson, timeOfDay } from '../program/output.ts'

interface Options extends WhereOptions {
  readonly last: number
  readonly anonymous?: true
  readonly withValues?: true
  readonly json?: true
}

export const record: CommandDefinition = {
  examples: ['record slow.rec', 'record --last 5m --anonymous slow.rec', 'traces --file slow.rec'],
  define(command) {
    command.argument('<file>', 'output file; overwritten if it exists')
    whereOptions(command)
      .addOption(
        new Option('--last <time>', 'duration to save, such as 30s, 5m or 2h')
          .argParser(past)
          .default(30_000, '30s'),
      )
      .option('--anonymous', 'replace keys, paths and sessions with pseudonyms')
      .option('--with-values', 'include the log entries of that period, with all keys and values')
      .option('--json', 'print JSON')
      .action((file: string, options: Options) => act(resolve(file), options))
  },
}

async function act(file: string, options: Options): Promise<void> {
  if (options.anonymous && options.withValues) {
    throw usageError('--with-values cannot be used with --anonymous: it would reveal the keys')
  }
  const found = await findCluster(options)
  const { saveRecording } = await import('../admin-client/save-recording.ts')
  const change = options.anonymous === true ? await hidingNames() : (block: Uint8Array) => block
  const fromMs = Date.now() - options.last
  const values = options.withValues === true ? await valuesSince(found, fromMs) : []
  const saved = await saveRecording(found, file, fromMs, change, values)
  if (options.json === true) {
    printJson({ file, ...saved })
    return
  }
  const { bytes, nodes, missing, shortened } = saved
  print(
    `saved the last ${duration(options.last)} of ${nodes.join(', ')} to ${file}: ${(bytes / 1e6).toFixed(1)} MB`,
  )
  for (const [node, atMs] of Object.entries(shortened)) {
    print(`${node}: all messages since ${timeOfDay(atMs)}; before that, only retained request traces`)
  }
  warnMissing(missing)
}

async function valuesSince(found: FoundCluster, fromMs: number): Promise<readonly Uint8Array[]> {
  const { loggedValues } = await import('../admin-client/logged-values.ts')
  const { fetchRecordings } = await import('../admin-client/fetch-recordings.ts')
  const recordings = await fetchRecordings(found, () => ({ file: 'values', fromMs }))
  return [...(await loggedValues(found, fromMs)), ...recordings.flatMap(({ bytes }) => bytes ?? [])]
}

async function hidingNames(): Promise<(block: Uint8Array) => Uint8Array> {
  const { anonymizeBlock } = await import('@synod/runtime/recording')
  const { Pseudonyms } = await import('../program/pseudonyms.ts')
  const names = new Pseudonyms()
  return block => anonymizeBlock(block, names)
}
