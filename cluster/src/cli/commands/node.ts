/** `cluster node`: one node of a cluster whose members may be on several machines. */

import { atHelp, beginHelp, restored, restoreHelp, timelineHelp } from '../../admin-client/paths.ts'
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
}

export const node: CommandDefinition = {
  examples: ['node --config node.yaml'],
  define(command) {
    command
      .requiredOption('--config <file>', 'node configuration file (YAML)')
      .option('--begin', beginHelp)
      .option('--restore <path>', restoreHelp)
      .option('--at <time>', atHelp, moment)
      .option('--timeline <name>', timelineHelp)
      .action(async ({ config, begin, restore, at, timeline }: Options) => {
        outliveReader()
        await runNode(config, process.cwd(), {
          begin,
          restore: restored(restore, at, timeline),
        })
        // Never resolves: a signal ends the process.
        await new Promise(() => undefined)
      })
  },
}
