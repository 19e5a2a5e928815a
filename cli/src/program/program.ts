/** Builds the CLI from its commands: help, examples, suggestions, exit codes. */

import { join } from 'node:path'
import { clusterCommand, isInstalled, pnpm } from '@synod/cluster/config/command.ts'
import { ConfigError } from '@synod/cluster/config/config-error.ts'
import { findVariable, pathFrom } from '@synod/cluster/config/path.ts'
import { release } from '@synod/cluster/config/release.ts'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { exitCode, Failure, systemProblem } from '@synod/cluster/process/failure.ts'
import { printableLines } from '@synod/cluster/text/printable.ts'
import { Command, CommanderError, Help, InvalidArgumentError, Option } from 'commander'
import { chapters, commands } from '../commands/index.ts'
import { type CommandDefinition, usageError } from './command.ts'
import { printError } from './output.ts'
import { packageRoot } from './pack.ts'

const firstSteps = `Getting started:
  ${clusterCommand} start            start three nodes with the example shop; Ctrl-C stops them
  ${clusterCommand} status           show cluster health
  ${clusterCommand} order demo       run an example checkout
  ${clusterCommand} fault kill n2    kill a node to see a failover (requires start --faults)
  ${clusterCommand} stop             stop a cluster started with --detach

For options and examples: ${clusterCommand} <command> --help
The manual: ${join(packageRoot, 'docs', 'README.md')}`

/** The programs of a clone other than `cluster`. `sim` is also a command of `cluster`. */
const beside = isInstalled ? [] : ['bench', 'sim', 'test']

/** A command as the user types it: `npx -y pnpm cluster start`, `npx -y pnpm bench`. */
function typed(line: string): string {
  return beside.includes(line.split(' ', 1)[0] ?? '') ? `${pnpm} ${line}` : `${clusterCommand} ${line}`
}

/** Loads the command that the arguments name. The others have only their summaries. */
export async function program(argv: readonly string[]): Promise<Command> {
  const root = new Command('cluster')
    .description('Run, inspect and test a Synod cluster.')
    .usage('<command> [options]')
    .addHelpOption(new Option('-h, --help', 'show this help').hideHelp())
    .helpCommand(false)
    .exitOverride()
    .version(release, '--version', 'print the version')
    .configureHelp({ subcommandTerm: command => command.name(), commandUsage })
    .addHelpText('after', `\n${firstSteps}`)
  const wanted = argv[0] === 'help' ? argv[1] : argv[0]
  for (const chapter of chapters) {
    root.commandsGroup(`${chapter}:`)
    for (const listed of commands.filter(one => one.chapter === chapter)) {
      const command = root.command(listed.name).description(listed.summary)
      if (listed.name === wanted) complete(command, await listed.load())
    }
  }
  root.argument('[command]').action((name: string | undefined) => {
    if (name === undefined) root.outputHelp()
    else if (name === 'help') helpWith(root)
    else if (name.startsWith('-')) throw usageError(`${name} must follow a command; ${right}`)
    else throw usageError(`unknown command ${JSON.stringify(name)}; ${commandHint(name)}`)
  })
  root.allowExcessArguments().allowUnknownOption()
  return root
}

const right = `for example: ${clusterCommand} status --json`

function commandUsage(command: Command): string {
  const usage = Help.prototype.commandUsage.call(new Help(), command).replace(/^cluster /, '')
  return typed(usage)
}

/** `cluster help`, `cluster help start`. */
function helpWith(root: Command): void {
  const [, name] = root.args
  const command = root.commands.find(one => one.name() === name)
  if (name !== undefined && command === undefined)
    throw usageError(`unknown command ${JSON.stringify(name)}; ${commandHint(name)}`)
  ;(command ?? root).outputHelp()
}

function commandHint(name: string): string {
  if (beside.includes(name)) return `use ${typed(name)}`
  const names = commands.map(listed => listed.name)
  return hint(name, names)
}

/** The beginning of a word counts more than a similar name. */
function hint(name: string, known: readonly string[]): string {
  const begun = known.filter(one => name !== '' && one.startsWith(name))
  return begun.length === 0 ? suggestion(name, known) : `did you mean "${begun.join('" or "')}"?`
}

function complete(command: Command, definition: CommandDefinition): void {
  command
    .helpOption('-h, --help', 'show this help')
    .helpCommand(false)
    .showSuggestionAfterError()
    .addHelpText('after', `\nExamples:\n${definition.examples.map(line => `  ${typed(line)}`).join('\n')}`)
  definition.define(command)
  for (const one of [command, ...command.commands]) {
    sayUsage(one)
    for (const option of one.options.filter(({ flags }) => /<(file|folder)>$/.test(flags))) {
      const { parseArg = (path: string): unknown => path } = option
      option.argParser((path, earlier) => parseArg(typedPath(path), earlier))
    }
  }
  command.hook('preAction', (_, action) => rejectVariables(action))
  if (command.commands.length > 0) askForCommand(command)
}

/** Shells replace `~` only at the beginning of a word, not in `--data=~/shop`. */
function typedPath(path: string): string {
  if (path === '') throw new InvalidArgumentError('It is empty.')
  return path.startsWith('~') ? pathFrom(process.cwd(), path) : path
}

const location = /^(file|folder|path|backup|source|prefix|urls?|address)$/

/** [ND110] A service manager or a container runtime passes a variable on if it has no shell to expand it. */
function rejectVariables(command: Command): void {
  const options = command.options
    .filter(({ flags }) => location.test(/<(\w+)>$/.exec(flags)?.[1] ?? ''))
    .map(option => [option.long, command.getOptionValue(option.attributeName())])
  const operands = command.registeredArguments.flatMap((argument, at) =>
    location.test(argument.name()) ? [[`the ${argument.name()}`, command.processedArgs[at]]] : [],
  )
  const found = findVariable(process.cwd(), Object.fromEntries([...options, ...operands]))
  if (found !== undefined) throw usageError(`${found.keys[0]} ${found.problem}`)
}

/** After a missing argument, prints the usage with all arguments. */
function sayUsage(command: Command): void {
  command.configureOutput({ outputError: (text, write) => write(printableLines(text)) })
  command.exitOverride(error => {
    if (error.code === 'commander.missingArgument')
      command.configureOutput().writeErr?.(`usage: ${commandUsage(command)}\n`)
    throw error
  })
}

/** Handles a missing or unknown subcommand, or an option in its place. */
function askForCommand(command: Command): void {
  const names = command.commands.map(one => one.name())
  command
    .usage('<command> [options]')
    .argument('[command]')
    .allowUnknownOption()
    .allowExcessArguments()
    .action((name: string | undefined) => {
      const parent = command.name()
      const wrong =
        name === undefined || name.startsWith('-')
          ? `${parent} requires a subcommand`
          : `${parent} has no subcommand ${JSON.stringify(name)}`
      const right =
        name === undefined || name.startsWith('-') ? `known: ${names.join(', ')}` : hint(name, names)
      throw usageError(`${wrong}; ${right} (${clusterCommand} ${parent} --help)`)
    })
}

/** Runs one command and returns its exit code. */
export async function run(argv: readonly string[]): Promise<number> {
  try {
    await (await program(argv)).parseAsync([...argv], { from: 'user' })
    return Number(process.exitCode ?? exitCode.fine)
  } catch (error) {
    return explain(error)
  }
}

function explain(error: unknown): number {
  if (error instanceof CommanderError) {
    // Commander has already printed the error, or the requested help.
    return error.exitCode === 0 ? exitCode.fine : exitCode.usage
  }
  if (error instanceof Failure || error instanceof ConfigError) {
    printError(error.message)
    return error instanceof Failure ? error.exitCode : exitCode.usage
  }
  const problem = systemProblem(error)
  if (problem !== undefined) {
    printError(problem)
    return exitCode.failed
  }
  printError(error instanceof Error ? (error.stack ?? error.message) : String(error))
  return exitCode.failed
}
