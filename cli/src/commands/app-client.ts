/** Connects a command to an application as a client. It loads the whole library, so commands import it on demand. */

import type { Application } from '@synod/library/application/application.ts'
import { type Connected, type ConnectionOptions, connect } from '@synod/library/hosts/connect/connect.ts'
import type { FoundCluster } from '../admin-client/find-cluster.ts'
import { clientNodes } from '../admin-client/node-routes.ts'

export type CommandClient = Application & Pick<Connected, 'close'>

/** The client runs no background work. The caller closes it. */
export async function connectCommand(
  { nodes, token }: FoundCluster,
  code: Pick<ConnectionOptions, 'actors' | 'runs' | 'deadlineMs'>,
): Promise<CommandClient> {
  const urls = [...new Set((await clientNodes(nodes, token)).map(({ url }) => url))]
  return (await connect({ urls, token, ...code, worker: false, shared: false })) as unknown as CommandClient
}
