/** `cluster quorum`: measures which votes for reads and writes suit a workload, and says why. */
import { writeFileSync } from 'node:fs'
import { writableFile } from '@synod/cluster/process/failure.ts'
import { fraction, within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { onEnd } from '../program/on-end.ts'
import { type Column, colour, endProgress, print, printJson, progress, table } from '../program/output.ts'
import {
  type Answers,
  type Condition,
  conditions,
  measure,
  perSecond,
  stopped,
  type Tried,
} from '../quorum-advisor/measure.ts'
import { percent, type Recommendation, recommend, shareOf } from '../quorum-advisor/recommend.ts'
import { usualReads } from '../workloads/presence.ts'

interface Options {
  readonly nodes: number
  readonly reads: number
  readonly users: number
  readonly seconds: number
  readonly port?: number
  readonly save?: string
  readonly json?: true
}

const quorumLimits = { users: 2_000, seconds: 60, port: 65_529 }

export const quorum: CommandDefinition = {
  examples: ['quorum', 'quorum --reads 0.5 --users 400', 'quorum --nodes 5 --save quorum.json'],
  define(command) {
    command
      .option('--nodes <n>', 'number of nodes: 3 or 5', within(3, 5), 3)
      .option('--reads <share>', 'fraction of reads, from 0 to 1', fraction, usualReads)
      .option(
        '--users <n>',
        `concurrent users; each sends ${perSecond} requests per second`,
        within(1, quorumLimits.users),
        100,
      )
      .option('--seconds <s>', 'duration of each measurement', within(1, quorumLimits.seconds), 3)
      .option(
        '--port <port>',
        'base port of the temporary cluster (default: any free range)',
        within(1, quorumLimits.port),
      )
      .option('--save <file>', 'also write the result to a file, as JSON')
      .option('--json', 'print JSON')
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  const { nodes, reads, users, seconds, port, json } = options
  if (nodes === 4) throw usageError('--nodes must be 3 or 5')
  const file = options.save === undefined ? undefined : writableFile(options.save)
  const stop = new AbortController()
  const forget = onEnd(() => stop.abort())
  try {
    const plan = { nodes, reads, users, seconds, port }
    const tried = await measure(plan, json === true ? () => undefined : progress, stop.signal)
    const result = { ...plan, at: new Date().toISOString(), recommended: recommend(tried, reads), tried }
    if (file !== undefined) writeFileSync(file, `${JSON.stringify(result, null, 2)}\n`)
    endProgress()
    if (json === true) printJson(result)
    else tell(tried, result.recommended)
  } catch (error) {
    endProgress()
    throw stop.signal.aborted ? stopped() : error
  } finally {
    forget()
  }
}

function tell(tried: readonly Tried[], { why, instead }: Recommendation): void {
  for (const condition of Object.keys(conditions) as Condition[]) {
    print(`${colour.bold(conditions[condition])}\n${table(tried, columnsOf(condition))}\n`)
  }
  print(
    'Latency in ms (p50 / p99). Completed: within one second. Stale: reads that missed a completed write.\n',
  )
  print(colour.green(`${why}.`))
  if (instead !== undefined) print(instead)
}

function columnsOf(condition: Condition): Column<Tried>[] {
  const of = (kind: 'reads' | 'writes'): Column<Tried>[] => [
    { title: kind, right: true, value: ({ results }) => times(results[condition][kind]) },
    { title: 'completed', right: true, value: ({ results }) => percent(shareOf(results[condition][kind])) },
  ]
  return [
    { title: '', value: ({ name }) => name },
    ...of('reads'),
    ...of('writes'),
    { title: 'stale', right: true, value: ({ results }) => oldIn(results[condition]) },
  ]
}

function times({ answered, p50Ms, p99Ms }: Answers): string | undefined {
  return answered === 0 ? undefined : `${p50Ms.toFixed(1)} / ${p99Ms.toFixed(1)}`
}

function oldIn({ missed, missedMs, reads }: Tried['results'][Condition]): string | undefined {
  return missed === 0 ? undefined : `${percent(missed / reads.answered)}, up to ${Math.ceil(missedMs)} ms`
}
