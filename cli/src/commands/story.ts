/** `cluster story`: breaks something on purpose, and shows step by step what was expected and what was seen. */

import { exitCode } from '@synod/cluster/process/failure.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { clientNodes } from '../admin-client/node-routes.ts'
import { within } from '../program/arguments.ts'
import { type CommandDefinition, unknownName, usageError } from '../program/command.ts'
import { onEnd } from '../program/on-end.ts'
import { colour, endProgress, print, printJson, printRows, progress } from '../program/output.ts'
import { describeScenario, scenarios } from '../scenarios/catalog.ts'
import { ClusterDriver } from '../scenarios/cluster-driver.ts'
import type { Result, ScenarioLine } from '../scenarios/line.ts'
import { checkPreconditions } from '../scenarios/preconditions.ts'
import { runScenario } from '../scenarios/run.ts'
import type { Scenario } from '../scenarios/scenario.ts'

interface Options extends WhereOptions {
  readonly seconds?: number
  readonly json?: true
}

const maxSeconds = 86_400

export const story: CommandDefinition = {
  examples: ['story', 'story leader-dies', 'story all-at-once --seconds 3600', 'story messages --json'],
  define(command) {
    whereOptions(command)
      .argument('[name]', 'fault scenario to run; omit it to list the scenarios')
      .option(
        '--seconds <s>',
        'how long to inject faults, in scenarios without a fixed length',
        within(1, maxSeconds),
      )
      .option('--json', 'print one JSON object per step update')
      .action((name: string | undefined, options: Options) =>
        name === undefined ? list(options) : perform(storyNamed(name, options), options),
      )
  },
}

function list({ json }: Options): void {
  const all = scenarios.map(one => describeScenario(one))
  printRows(all, json, [
    { title: 'name', value: ({ name }) => name },
    { title: 'scenario', value: ({ title }) => title },
    { title: 'question', value: ({ question }) => question },
  ])
}

function storyNamed(name: string, { seconds }: Options): Scenario {
  const found = scenarios.find(one => one.name === name)
  const known = scenarios.map(one => one.name)
  if (found === undefined) throw unknownName('scenario', name, known)
  if (seconds === undefined || found.seconds !== undefined) return found
  throw usageError(`--seconds has no effect with ${name}, which has a fixed length`)
}

const codes: Readonly<Record<Result, number>> = {
  'as expected': exitCode.fine,
  'not as expected': exitCode.failed,
  stopped: exitCode.stopped,
}

async function perform(chosen: Scenario, options: Options): Promise<void> {
  const cluster = await checkPreconditions(await findCluster(options))
  // Fails if only the base port is reachable: the scenario's clients connect to the nodes.
  await clientNodes(cluster.nodes, cluster.token)
  const stop = new AbortController()
  const forget = onEnd(() => stop.abort())
  const stage = new ClusterDriver(cluster, options.seconds ?? chosen.seconds ?? 0, stop.signal)
  try {
    process.exitCode =
      codes[await runScenario(chosen, stage, options.json === true ? printJson : shower(chosen))]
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
function shower(chosen: Scenario): (line: ScenarioLine) => void {
  const { title, question, steps } = describeScenario(chosen)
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
