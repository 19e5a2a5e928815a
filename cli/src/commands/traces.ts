/** `cluster traces`: the requests of all nodes, the longest first. */

import { type FoundRequest, idOfRequest } from '@synod/cluster/recording/find-requests.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { whereOptions } from '../admin-client/find-cluster.ts'
import { openRecorded, type RecordedOptions } from '../admin-client/recorded.ts'
import { outcomeOf, titleOf, warnMissing } from '../format/request.ts'
import { past, within } from '../program/arguments.ts'
import type { CommandDefinition } from '../program/command.ts'
import { type Column, colour, print, printJson, table, timeOfDay } from '../program/output.ts'

const slowMs = 100

interface Options extends RecordedOptions {
  readonly slow?: number | true
  readonly failed?: true
  readonly function?: string
  readonly last?: number
  readonly limit: number
  readonly json?: true
}

export const traces: CommandDefinition = {
  examples: [
    'traces',
    'traces --slow --failed --last 5m',
    'traces --slow 20 --limit 50',
    'traces --function wallets.withdraw',
    'traces --file slow.rec --json',
  ],
  define(command) {
    whereOptions(command)
      .option(
        '--slow [ms]',
        `only requests that took at least this long (default: ${slowMs})`,
        within(0, 3_600_000),
      )
      .option('--failed', 'only failed requests; with --slow, requests that are failed or slow')
      .option('--function <name>', 'only requests that this function of an application caused')
      .option('--last <time>', 'only requests within this duration, such as 30s, 5m or 2h', past)
      .option('--limit <n>', 'maximum number of requests, slowest first', within(1, 1_000), 20)
      .option('--file <file>', 'read a saved recording instead of a cluster')
      .option('--json', 'print one JSON object per line')
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  const { slow, failed, last, limit, json } = options
  const recorded = await openRecorded(options)
  const { requests, found, missing } = await recorded.find({
    fromMs: last === undefined ? 0 : recorded.endMs - last,
    toMs: Number.POSITIVE_INFINITY,
    slowerThanMs: slow === true ? slowMs : slow,
    failed,
    function: options.function,
    order: 'longest',
    limit,
  })
  if (json === true) for (const request of requests) printJson(request)
  else if (requests.length === 0) print('no matching requests are recorded')
  else {
    print(table(requests, columns))
    if (found > requests.length)
      print(colour.dim(`${found - requests.length} faster requests omitted (see --limit)`))
  }
  warnMissing(missing)
}

const columns: readonly Column<FoundRequest>[] = [
  { title: 'DURATION', right: true, value: ({ tookMs }) => duration(tookMs) },
  { title: 'REQUEST', value: titleOf },
  { title: 'NODE', value: ({ node }) => node },
  { title: 'RESULT', value: outcomeOf },
  { title: 'TIME', value: ({ atMs }) => timeOfDay(atMs) },
  { title: 'TRACE', value: idOfRequest },
]
