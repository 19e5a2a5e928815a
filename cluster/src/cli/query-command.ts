/** The common parts of verbs that only show something: where, `--json`, and the nodes that did not answer. */
import type { Command } from 'commander'
import {
  type FoundCluster,
  findCluster,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import type { Verb } from './command.ts'
import { print, printJson } from './output.ts'

export interface LookOptions extends WhereOptions {
  readonly json?: true
}

interface Look<Options extends LookOptions, Seen> extends Pick<Verb, 'examples'> {
  /** Arguments and options beyond the common ones. */
  readonly define?: (command: Command) => void
  see(found: FoundCluster, options: Options, args: readonly string[]): Promise<Seen>
  show(seen: Seen, options: Options): string
  /** What `--json` prints. Default: all that was seen. */
  json?(seen: Seen): unknown
  /** Default: 0. */
  exitCode?(seen: Seen, options: Options): number
}

export function look<Options extends LookOptions, Seen>(verb: Look<Options, Seen>): Verb {
  return {
    examples: verb.examples,
    define(command) {
      verb.define?.(command)
      whereOptions(command).option('--json', 'print JSON')
      command.action(async () => {
        const options = command.opts<Options>()
        const seen = await verb.see(await findCluster(options), options, command.processedArgs as string[])
        if (options.json === true) printJson(verb.json?.(seen) ?? seen)
        else print(verb.show(seen, options))
        if (verb.exitCode !== undefined) process.exitCode = verb.exitCode(seen, options)
      })
    },
  }
}
