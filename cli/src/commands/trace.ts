/** `cluster trace`: one request through all nodes, from its arrival to its answer. */

import type { Trace } from '@synod/cluster/recording'
import { type FoundRequest, idOfRequest } from '@synod/cluster/recording/find-requests.ts'
import { duration, preciseDuration } from '@synod/cluster/text/format.ts'
import { whereOptions } from '../admin-client/find-cluster.ts'
import { openRecorded, type RecordedOptions } from '../admin-client/recorded.ts'
import { recordedName } from '../admin-client/request-id.ts'
import { changeLines } from '../format/change-lines.ts'
import { outcomeOf, titleOf, warnMissing } from '../format/request.ts'
import type { CommandDefinition } from '../program/command.ts'
import type { Followed } from '../program/follow-request.ts'
import { colour, print, printable, printJson, timeOfDay } from '../program/output.ts'

/** Where there is no terminal. */
const usualWidth = 100

interface Options extends RecordedOptions {
  readonly json?: true
}

export const trace: CommandDefinition = {
  examples: [
    'trace 4bf92f3577b34da6a3ce929d0e0e4736',
    'trace c26015ee~1r4lvh8csyf-1',
    'trace n1.mxs3sk5i.15cl4thauqd.1:7 --json',
    'trace c26015ee~1r4lvh8csyf-1 --file slow.rec',
  ],
  define(command) {
    command.argument(
      '<id>',
      'trace id, transaction id, or a key in the path of the request, such as an order id',
    )
    whereOptions(command)
      .option('--file <file>', 'read a saved recording instead of a cluster')
      .option('--json', 'print JSON, with all spans')
      .action((id: string, options: Options) => act(id, options))
  },
}

async function act(id: string, options: Options): Promise<void> {
  const recorded = await openRecorded(options)
  const { follow } = await import('../program/follow-request.ts')
  const followed = await follow(recorded, recordedName(id))
  const { request, trace, missing } = followed
  if (options.json === true) {
    printJson({ request, ...bare(trace), missing })
    return
  }
  const { waterfall } = await import('../format/waterfall.ts')
  const title = `${titleOf(request)} → ${outcomeOf(request)}`
  print(
    `${colour.bold(printable(title))}  ${colour.dim(`${timeOfDay(request.atMs)}  trace ${request.traceId}`)}\n`,
  )
  print(waterfall(trace, process.stdout.columns ?? usualWidth))
  print(`\n${colour.bold(printable(trace.explanation))}\n`)
  print(storyOf(trace))
  if (trace.error !== undefined) print(`\n${colour.bold('Error')}\n${printable(trace.error)}`)
  if (trace.changes.length > 0) print(`\n${colour.bold('Changed')}\n${changeLines(trace.changes).join('\n')}`)
  if (followed.others.length > 0) print(`\n${colour.dim(othersOf(followed))}`)
  warnMissing(missing)
}

/** Without the records that the trace was made from. */
function bare({
  traceId,
  name,
  startMs,
  endMs,
  errorMs,
  explanation,
  lines,
  spans,
  path,
  phases,
  changes,
  left,
}: Trace) {
  return { traceId, name, startMs, endMs, errorMs, explanation, lines, changes, path, phases, spans, left }
}

/** `  8.2 ms  Committed. Two of three disks have it.` */
function storyOf({ lines, startMs, left }: Trace): string {
  const moments = lines.map(({ atMs }) => preciseDuration(atMs - startMs))
  const width = Math.max(0, ...moments.map(moment => moment.length))
  const story = lines.map(
    ({ text }, at) => `${colour.dim((moments[at] ?? '').padStart(width))}  ${printable(text)}`,
  )
  return [...story, ...(left === 0 ? [] : [`${left} more records omitted`])].join('\n')
}

function othersOf({ others, more }: Followed): string {
  const title =
    more > others.length ? `${more} more requests have this id; the newest are:` : 'Also with this id:'
  return [title, ...others.map(lineOf)].join('\n')
}

function lineOf(request: FoundRequest): string {
  const { atMs, tookMs } = request
  return `  trace ${idOfRequest(request)}  ${timeOfDay(atMs)}  ${duration(tookMs)}  ${titleOf(request)} → ${outcomeOf(request)}`
}
