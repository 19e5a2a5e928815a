/** `cluster node`: one node of a cluster whose members may be on several machines. */

import {
  atHelp,
  beginHelp,
  identityFile,
  identityHelp,
  restored,
  restoreHelp,
  timelineHelp,
} from '../../admin-client/paths.ts'
import { runNode } from '../../node/process.ts'
import { moment } from '../arguments.ts'
import { outliveReader } from '../closed-pipe.ts'
import type { CommandDefinition } from '../command.ts'

interface Options {
  readonly config: string
  readonly begin?: true
  readonly restore?: string
  readonly at?: number
  readonly timeline?: string
  readonly identity?: string
}

export const node: CommandDefinition = {
  examples: ['node --config node.yaml'],
  define(command) {
    command
      .requiredOption('--config <file>', 'node configuration file (YAML)')
      .option('--begin', beginHelp)
      .option('--restore <path>', restoreHelp)
      .option('--at <time>', atHelp, moment)
      .option('--identity <file>', identityHelp, identityFile)
      .option('--timeline <name>', timelineHelp)
      .action(async ({ config, begin, restore, at, timeline, identity }: Options) => {
        outliveReader()
        await runNode(config, process.cwd(), {
          begin,
          restore: restored(restore, at, timeline, identity),
        })
        // Never resolves: a signal ends the process.
        await new Promise(() => undefined)
      })
  },
}
