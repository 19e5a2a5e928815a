/** Renders docs/reference/cli.md from the command definitions. `reference.test.ts` checks and updates the page. */

import { exitCode } from '@synod/cluster/process/failure.ts'
import { Command, Help, type Option } from 'commander'
import { whereOptions } from '../admin-client/find-cluster.ts'
import { outcomeUnknownExitCode } from '../admin-client/sagas.ts'
import { chapters, commands, type ListedCommand } from '../commands/index.ts'
import { checkCode } from './health-check.ts'

const help = new Help()
const connectionOptions = whereOptions(new Command()).options.map(optionItem)

const introduction = `# Command-line reference

<!-- Generated from cli/src/program. To update: pnpm exec vitest run cli/src/program/reference --update -->

\`synod <command> --help\` prints the options and examples of a command, and \`synod --version\` prints the release.
In a clone of the repository, run \`npx -y pnpm cluster\` instead of \`synod\`. \`sim\` is available only in a clone.
Scripts should rely on \`--json\` and exit codes, because text output can change between releases.`

const exitCodes = `## Exit codes

- \`${exitCode.fine}\`: success.
- \`${exitCode.failed}\`: the command failed. This includes a \`kv cas\` that did not swap, a \`verify\` that found a violation or was inconclusive, and a write whose outcome is unknown: read the error before you retry.
- \`${exitCode.usage}\`: invalid arguments, configuration or credentials.
- \`${outcomeUnknownExitCode}\`: the outcome of \`saga cancel\`, \`retry\`, \`skip\`, \`restart\` or \`signal\` is unknown. Check \`saga status\`.
  After a \`queue\` command, check \`queue list\`.
- \`${exitCode.problemsFound}\`: \`app check\` or \`app migrate\` has finished, and found problems in the data.
- \`${exitCode.fatal}\`: a node stopped after a fatal error. See its log.
- \`${exitCode.stopped}\`: the command was interrupted.

Without \`--check\`, the exit code of \`status\` does not reflect cluster health. With it, the code is:

- \`${checkCode.healthy}\`: the cluster is healthy.
- \`${checkCode.unreachable}\`: no node is reachable.
- \`${checkCode.unavailable}\`: the cluster is unavailable.
- \`${checkCode.degraded}\`: the cluster is degraded.
- \`${checkCode.backups}\`: scheduled backups are failing, stale or missing.`

export async function cliReference(): Promise<string> {
  const contents: string[] = []
  const sections: string[] = []
  for (const chapter of chapters) {
    const listed = commands.filter(command => command.chapter === chapter)
    contents.push(`- ${chapter}: ${listed.map(({ name }) => `[${name}](#${name})`).join(', ')}`)
    sections.push(`## ${chapter}`, ...(await Promise.all(listed.map(commandSection))))
  }
  const blocks = [
    introduction,
    contents.join('\n'),
    '## Connection options',
    'Commands find a local cluster through its data folder. For a remote cluster or an application, use `--url`.',
    connectionOptions.join('\n'),
    exitCodes,
    ...sections,
  ]
  return `${blocks.join('\n\n')}\n`
}

async function commandSection({ name, summary, load }: ListedCommand): Promise<string> {
  const definition = await load()
  const command = new Command('synod').command(name).description(summary)
  definition.define(command)
  return [
    `### ${name}`,
    ...describe(command),
    ['```sh', ...definition.examples.map(example => `synod ${example}`), '```'].join('\n'),
    ...subcommandSections(name, command),
  ].join('\n\n')
}

function subcommandSections(path: string, { commands }: Command): string[] {
  return commands.flatMap(subcommand => {
    const name = `${path} ${subcommand.name()}`
    return [`#### ${name}`, ...describe(subcommand), ...subcommandSections(name, subcommand)]
  })
}

function describe(command: Command): string[] {
  const summary = `${command.description().replace(/^./, letter => letter.toUpperCase())}.`
  if (command.commands.length > 0) return [summary]
  const options = command.options.filter(option => !option.hidden).map(optionItem)
  const connects = connectionOptions.every(option => options.includes(option))
  const items = [
    ...command.registeredArguments
      .filter(argument => argument.description !== '')
      .map(argument => item(argument.name(), help.argumentDescription(argument))),
    ...options.filter(option => !(connects && connectionOptions.includes(option))),
    ...(connects ? ['- [Connection options](#connection-options)'] : []),
  ]
  return [`\`${help.commandUsage(command)}\``, summary, ...(items.length > 0 ? [items.join('\n')] : [])]
}

function optionItem(option: Option): string {
  return item(option.flags, help.optionDescription(option))
}

/** Indented `name  summary` lines in a description become a nested list. */
function item(term: string, description: string): string {
  const text = description
    .trim()
    .replace(/\n +(\S+) +/g, '\n  - `$1`: ')
    .replace(/http:\/\/[^\s,]+/g, '`$&`')
  return `- \`${term}\`: ${text}`
}
