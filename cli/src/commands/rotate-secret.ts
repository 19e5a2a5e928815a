/** `synod rotate-secret`: replaces the secret of a local cluster while it serves. */

import { clusterLine } from '@synod/cluster/config/command.ts'
import { dataFolder, sameCluster } from '../admin-client/find-cluster.ts'
import { dataHelp } from '../admin-client/paths.ts'
import { rotateSecret as rotate } from '../admin-client/rotate-secret.ts'
import { within } from '../program/arguments.ts'
import type { CommandDefinition } from '../program/command.ts'
import { print } from '../program/output.ts'

interface Options {
  readonly data?: string
  readonly step?: number
}

export const rotateSecret: CommandDefinition = {
  examples: ['rotate-secret', 'rotate-secret --step 1'],
  define(command) {
    command
      .option('--data <folder>', dataHelp)
      .option(
        '--step <number>',
        'run one step only: 1 accept old and new, 2 send new, 3 accept only new (default: all remaining steps)',
        within(1, 3),
      )
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  await rotate(dataFolder(options), options.step, print)
  const { step = 3 } = options
  const where = sameCluster(options)
  print(
    step < 3
      ? `The old secret is still valid. Continue with: ${clusterLine('rotate-secret', '--step', String(step + 1), ...where)}`
      : `The old secret and its tokens, links and sessions are no longer valid. Sign in again: ${clusterLine('link', ...where)}`,
  )
}
