/** `cluster node`: one node of a cluster whose members may be on several machines. */

import { runNode } from '@synod/cluster/node/process.ts'
import {
  atHelp,
  beginHelp,
  drillHelp,
  identityFile,
  identityHelp,
  restored,
  restoreHelp,
  timelineHelp,
} from '../admin-client/paths.ts'
import { moment } from '../program/arguments.ts'
import { outliveReader } from '../program/closed-pipe.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'

interface Options {
  readonly config: string
  readonly begin?: true
  readonly restore?: string
  readonly at?: { readonly ms: number; readonly text: string }
  readonly drill?: true
  readonly alwaysRestore?: true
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
      .option('--at <time>', atHelp, text => ({ ms: moment(text), text }))
      .option('--identity <file>', identityHelp, identityFile)
      .option('--timeline <name>', timelineHelp)
      .option('--drill', drillHelp)
      .option(
        '--always-restore',
        'with backups in a bucket: restore at every start on an empty folder, not only once',
      )
      .action(async ({ config, begin, restore, at, timeline, identity, drill, alwaysRestore }: Options) => {
        outliveReader()
        const source = restored(restore, at?.ms, timeline, identity, { isDrill: drill, atText: at?.text })
        if (alwaysRestore && source === undefined) throw usageError('--always-restore requires --restore')
        await runNode(config, process.cwd(), {
          begin,
          restore: source && { ...source, isRepeated: alwaysRestore },
        })
        // Never resolves: a signal ends the process.
        await new Promise(() => undefined)
      })
  },
}
