/** The configuration file that the launcher writes for a node. */
import { stringify } from 'yaml'
import type { ClusterConfig } from '../config/config.ts'
import { joinEndpoint } from '../config/endpoint.ts'
import { nodePort, reachable } from './addresses.ts'
import { type FolderLayout, hasShopIn } from './data/data-folder.ts'
import { nodeTls } from './local-ca.ts'

export const nodeLog = 'node.log'

interface Places {
  readonly secretFile: string
  readonly acceptedSecretFile?: string | undefined
  readonly statusPage: string | undefined
}

export function nodeYaml(config: ClusterConfig, layout: FolderLayout, id: string, places: Places): string {
  const { faults, deadlineMs, limits, backup, tokenFile, hosts } = config
  const all = [...layout.nodes, ...(layout.later ?? [])]
  const endpoint = (node: string) => joinEndpoint(reachable(config.host), nodePort(config, all.indexOf(node)))
  const members = layout.nodes.map(node => [node, endpoint(node)])
  return stringify({
    cluster: layout.cluster,
    node: id,
    listen: joinEndpoint(config.host, nodePort(config, all.indexOf(id))),
    members: Object.fromEntries(members),
    later: layout.later && Object.fromEntries(layout.later.map(node => [node, endpoint(node)])),
    ...(layout.readReplicas?.includes(id) && { readReplica: true }),
    data: '.',
    logFile: nodeLog,
    ...places,
    tls: nodeTls(config.tls),
    shop: hasShopIn(layout),
    keyspaces: layout.keyspaces,
    faults,
    deadlineMs,
    ...(config.idempotency && { idempotency: config.idempotency }),
    ...(config.recordValues === false && { recordValues: false }),
    limits,
    backup,
    access: {
      tokenFile,
      hosts: hosts.length === 0 ? undefined : hosts,
      requireToken: config.requireToken || undefined,
    },
  })
}
