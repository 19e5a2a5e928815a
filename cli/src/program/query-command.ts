/** Builds a command that fetches and prints one result, with the connection options and `--json`. */
import type { Command } from 'commander'
import {
  type FoundCluster,
  findCluster,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import type { CommandDefinition } from './command.ts'
import { print, printJson } from './output.ts'

export interface QueryCommandOptions extends WhereOptions {
  readonly json?: true
}

interface Query<Options extends QueryCommandOptions, Result> extends Pick<CommandDefinition, 'examples'> {
  /** Arguments and options beyond the common ones. */
  readonly define?: (command: Command) => void
  fetch(found: FoundCluster, options: Options, args: readonly string[]): Promise<Result>
  show(result: Result, options: Options): string
  /** What `--json` prints. Default: the whole result. */
  json?(result: Result): unknown
  /** Default: 0. */
  exitCode?(result: Result, options: Options): number
}

export function queryCommand<Options extends QueryCommandOptions, Result>(
  query: Query<Options, Result>,
): CommandDefinition {
  return {
    examples: query.examples,
    define(command) {
      query.define?.(command)
      whereOptions(command).option('--json', 'print JSON')
      command.action(async () => {
        const options = command.opts<Options>()
        const result = await query.fetch(
          await findCluster(options),
          options,
          command.processedArgs as string[],
        )
        if (options.json === true) printJson(query.json?.(result) ?? result)
        else print(query.show(result, options))
        if (query.exitCode !== undefined) process.exitCode = query.exitCode(result, options)
      })
    },
  }
}

/** Adds a subcommand with the connection options and `--json`. */
export function clusterSubcommand(parent: Command, usage: string, summary: string): Command {
  return whereOptions(parent.command(usage).description(summary)).option('--json', 'print JSON')
}
