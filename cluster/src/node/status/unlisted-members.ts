/** Reports a sole founding member whose configuration would let it create a second cluster (../members/SPEC.md, ME19). */
import { hasLeft, type ShardMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import type { NodeConfig } from '../../config/config.ts'
import { joinEndpoint } from '../../config/endpoint.ts'
import type { Log } from '../logging/log.ts'
import { gauge, type Metric } from '../metrics/metric.ts'
import type { UnlistedStatus } from './node-status.ts'

type Config = Pick<NodeConfig, 'node' | 'members' | 'isApplication'>

export interface UnlistedPorts {
  map(): ShardMap
  /** The names under `later` in a node's configuration. Undefined if they are unknown, or a launcher maintains them. */
  laterOf(node: string): readonly string[] | undefined
  readonly log: Log
}

export class UnlistedMembers {
  readonly #config: Config
  readonly #ports: UnlistedPorts
  #loggedRemedy: string | undefined

  constructor(config: Config, ports: UnlistedPorts) {
    this.#config = config
    this.#ports = ports
  }

  /** Undefined if the configuration is safe. Logs each change. */
  check(): UnlistedStatus | undefined {
    const found = findUnlisted(this.#config, this.#ports)
    if (found !== undefined && found.remedy !== this.#loggedRemedy)
      this.#ports.log('warn', `${found.founder} can create a second cluster after a disk loss`, { ...found })
    this.#loggedRemedy = found?.remedy
    return found
  }

  metric(): Metric {
    return gauge(
      'synod_unlisted_members',
      'Members that the only founding member must add to its configuration',
      this.check()?.members.length ?? 0,
    )
  }
}

function findUnlisted(
  { node, members, isApplication }: Config,
  ports: UnlistedPorts,
): UnlistedStatus | undefined {
  const founder = members.length === 1 ? members[0]?.id : undefined
  if (founder === undefined) return undefined
  const [later, map] = [ports.laterOf(founder), ports.map()]
  const hasFounderLeft = hasLeft(map, nodeId(founder))
  // A decommissioned founder is a risk only while it runs.
  if (later === undefined || (hasFounderLeft && node !== founder)) return undefined
  const joined = Object.entries(map.nodes ?? {}).flatMap(([id, { at, readReplica }]) =>
    id === founder || at === undefined || hasLeft(map, nodeId(id)) ? [] : [{ id, at, readReplica }],
  )
  const unlisted = joined.filter(({ id }) => !later.includes(id))
  const voters = (nodes: typeof joined): number => nodes.filter(({ readReplica }) => !readReplica).length
  const isMajority = 2 * voters(unlisted) > voters(joined) + Number(!hasFounderLeft)
  if (unlisted.length === 0 || (unlisted.length < joined.length && !isMajority)) return undefined
  // This syntax is valid in both YAML and JavaScript.
  const entries = joined.map(
    ({ id, at }) => `${/^[a-z]\w*$/i.test(id) ? id : `'${id}'`}: '${joinEndpoint(at.host, at.port)}'`,
  )
  const place = isApplication ? 'join options' : 'configuration file'
  const remedy = hasFounderLeft
    ? `Stop ${founder} permanently, because it has left the cluster.`
    : `Set \`later: { ${entries.join(', ')} }\` in the ${place} of ${founder}, and restart it.`
  return { founder, members: unlisted.map(({ id }) => id), remedy }
}
