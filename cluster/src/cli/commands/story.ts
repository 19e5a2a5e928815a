/** `cluster story`: breaks something on purpose, and shows step by step what was expected and what was seen. */

import { findCluster, type WhereOptions, whereOptions } from '../../admin-client/find-cluster.ts'
import { suggestion } from '../../config/suggestions.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { stories, told } from '../../scenarios/catalog.ts'
import { LiveStage } from '../../scenarios/cluster-driver.ts'
import type { Result, StoryLine } from '../../scenarios/line.ts'
import { breakable } from '../../scenarios/preconditions.ts'
import { play } from '../../scenarios/run.ts'
import type { Story } from '../../scenarios/scenario.ts'
import { duration } from '../../text/format.ts'
import { within } from '../arguments.ts'
import type { Verb } from '../command.ts'
import { onEnd } from '../on-end.ts'
import { colour, endProgress, print, printJson, progress, table } from '../output.ts'

interface Options extends WhereOptions {
  readonly seconds?: number
  readonly json?: true
}

const mostSeconds = 86_400

export const story: Verb = {
  examples: ['story', 'story leader-dies', 'story all-at-once --seconds 3600', 'story messages --json'],
  define(command) {
    whereOptions(command)
      .argument('[name]', 'fault scenario to run; omit it to list the scenarios')
      .option(
        '--seconds <s>',
        'how long to inject faults, in scenarios without a fixed length',
        within(1, mostSeconds),
      )
      .option('--json', 'print one JSON object per step update')
      .action((name: string | undefined, options: Options) =>
        name === undefined ? list(options) : perform(storyNamed(name, options), options),
      )
  },
}

function list({ json }: Options): void {
  const all = stories.map(one => told(one))
  if (json === true) {
    printJson(all)
    return
  }
  print(
    table(all, [
      { title: 'name', value: ({ name }) => name },
      { title: 'scenario', value: ({ title }) => title },
      { title: 'question', value: ({ question }) => question },
    ]),
  )
}

function storyNamed(name: string, { seconds }: Options): Story {
  const found = stories.find(one => one.name === name)
  if (found === undefined) {
    const known = stories.map(one => one.name)
    throw new Failure(`unknown scenario ${JSON.stringify(name)}; ${suggestion(name, known)}`, exitCode.usage)
  }
  if (seconds === undefined || found.seconds !== undefined) return found
  throw new Failure(`--seconds has no effect with ${name}, which has a fixed length`, exitCode.usage)
}

const codes: Readonly<Record<Result, number>> = {
  'as expected': exitCode.fine,
  'not as expected': exitCode.failed,
  stopped: exitCode.stopped,
}

async function perform(chosen: Story, options: Options): Promise<void> {
  const cluster = await breakable(await findCluster(options))
  const stop = new AbortController()
  const forget = onEnd(() => stop.abort())
  const stage = new LiveStage(cluster, options.seconds ?? chosen.seconds ?? 0, stop.signal)
  try {
    process.exitCode = codes[await play(chosen, stage, options.json === true ? printJson : shower(chosen))]
  } finally {
    stage.close()
    forget()
  }
}

const signs = {
  running: '…',
  ok: colour.green('✓'),
  unexpected: colour.red('✕'),
  stopped: colour.yellow('–'),
}

/** Prints what is expected and what was seen in two columns. */
function shower(chosen: Story): (line: StoryLine) => void {
  const { title, question, steps } = told(chosen)
  const width = Math.max(...steps.map(step => step.length))
  print(`${colour.bold(title)}\n${question}\n`)
  return ({ expected, seen, state, tookMs, result }) => {
    const line = `${duration(tookMs).padStart(8)}  ${signs[state]} ${expected.padEnd(width)}  ${seen}`
    if (result !== undefined)
      print(`\n${result === 'as expected' ? colour.green(result) : colour.red(result)}`)
    else if (state === 'running') progress(line)
    else {
      endProgress()
      print(line)
    }
  }
}
