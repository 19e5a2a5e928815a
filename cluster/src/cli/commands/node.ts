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
import { lacksDate } from '../../backup/time-format.ts'
import { runNode } from '../../node/process.ts'
import { moment } from '../arguments.ts'
import { outliveReader } from '../closed-pipe.ts'
import type { CommandDefinition } from '../command.ts'

interface Options {
  readonly config: string
  readonly begin?: true
  readonly restore?: string
  readonly at?: { readonly ms: number; readonly lacksDate: boolean }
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
      .option('--at <time>', atHelp, text => ({ ms: moment(text), lacksDate: lacksDate(text) }))
      .option('--identity <file>', identityHelp, identityFile)
      .option('--timeline <name>', timelineHelp)
      .action(async ({ config, begin, restore, at, timeline, identity }: Options) => {
        outliveReader()
        const source = restored(restore, at?.ms, timeline, identity)
        await runNode(config, process.cwd(), {
          begin,
          restore: source && { ...source, lacksDate: at?.lacksDate === true },
        })
        // Never resolves: a signal ends the process.
        await new Promise(() => undefined)
      })
  },
}
