/** A directory and groups without logs or time: pieces arrive when a test says so. Its rows are marks. */
import {
  type Change,
  directoryMachine,
  type GroupConfig,
  type Heated,
  initialMap,
  type Layout,
  locate,
  type Mark,
  type Measured,
  movingShard,
  replicaAddress,
  type ShardMap,
  type Store,
} from '@synod/actors'
import { type NodeId, nodeId } from '@synod/runtime/protocol'
import { type Context, Hono } from 'hono'
import { position } from '../../text/format.ts'
import { HttpProblem, problem } from '../gateway/problem.ts'
import type { MoverPorts } from './mover.ts'
import { Surveyor } from './survey.ts'

/** `count` marks, evenly over all positions, with this amount in all. */
export function spread(keyspace: string, amount: number, count = 300): Mark[] {
  return Array.from({ length: count }, (_, at) => [
    keyspace,
    Math.floor(((at + 0.5) * 2 ** 32) / count),
    amount / count,
  ])
}

export const nodesUpTo = (count: number): NodeId[] =>
  Array.from({ length: count }, (_, at) => nodeId(`n${at + 1}`))

export class FakeCluster {
  map: ShardMap
  nodes = nodesUpTo(3)
  away: readonly string[] = []
  bytes: readonly Mark[] = []
  tooLarge: readonly Mark[] = []
  heat: readonly Mark[] = []
  room = Number.POSITIVE_INFINITY
  outgoing: Heated['outgoing'] | undefined
  counting: Measured['counting']
  readonly leaders = new Map<string, NodeId>()
  readonly notes: string[] = []
  /** How often a group was measured. */
  measured = 0
  readonly ports: MoverPorts

  /** It began with three nodes. */
  constructor(keyspaces: Layout['keyspaces'] = { kv: { shards: 3, groups: 1, replicas: 3 } }) {
    this.map = initialMap({ nodes: this.nodes, keyspaces })
    const node = {
      ask: async (to: string, message: never) =>
        ({ outcome: 'answered', result: this.#answer(to, message) }) as const,
    }
    this.ports = {
      node,
      map: () => this.map,
      ids: () => this.nodes,
      clusterVersion: {
        absentFounders: () => [],
        report: () => ({ isNew: false }) as never,
        incarnations: () => new Map(this.nodes.filter(id => !this.away.includes(id)).map(id => [id, '1-a'])),
        storedMapEpochs: () => new Map(),
      },
      room: () => this.room,
      surveyor: new Surveyor(node as MoverPorts['node']),
      isApplication: false,
      leads: () => true,
      hasPlan: () => false,
      lead: async (group, to) => this.leaders.set(group, to),
      note: (name, about) => void this.notes.push([name, ...Object.values(about)].join(' ')),
      log: (_level, _text, fields) => void this.notes.push(`failed: ${fields?.err}`),
    } as MoverPorts
  }

  /** The groups do what the map says. */
  follow(): void {
    const moving = movingShard(this.map)
    if (moving !== undefined) this.#apply({ type: 'arrived', since: moving.source.since })
    for (const group of Object.keys(this.map.phases ?? {}))
      this.#apply({ type: 'answered', group, tallies: {} })
  }

  /** The status and the body of the answer. */
  async order(
    route: (c: Context, ports: MoverPorts) => Promise<Response>,
    body?: object,
  ): Promise<[number, unknown]> {
    const app = new Hono().post('/', c => route(c, this.ports))
    app.onError((error, c) => {
      if (error instanceof HttpProblem) return problem(c, error.status, error.type, error.message)
      throw error
    })
    const headers = { 'Content-Type': 'application/json' }
    const response = await app.request('/', { method: 'POST', headers, body: JSON.stringify(body) })
    return [response.status, await response.json()]
  }

  #answer(to: string, message: Change | { readonly type: 'getMap' | 'measure' | 'heat' }): object {
    const { group, preferred } = Object.values(this.map.groups).find(one =>
      one.members.some(member => replicaAddress(member, one.group) === to),
    ) as GroupConfig
    const own = (marks: readonly Mark[]) =>
      marks.filter(([keyspace, at]) => locate(this.map, keyspace, `${position(at)}~`)?.group === group)
    switch (message.type) {
      case 'getMap':
        return { type: 'map', map: this.map }
      case 'change':
        return { type: 'changed', ...this.#apply({ ...message, tag: 0 }) }
      case 'measure':
        this.measured++
        return {
          type: 'measured',
          marks: own(this.bytes),
          tooLarge: own(this.tooLarge),
          last: null,
          counting: this.counting,
        }
      default:
        return {
          type: 'heated',
          group,
          leader: this.leaders.get(group) ?? preferred,
          marks: own(this.heat),
          outgoing: this.outgoing ?? { epoch: this.map.epoch },
        }
    }
  }

  #apply(command: Parameters<ReturnType<typeof directoryMachine>['apply']>[1]): object {
    const put = (_: string, map: ShardMap) => {
      this.map = map
    }
    const store = { get: () => this.map, put } as unknown as Store
    return directoryMachine(this.map).apply(store, command, {
      index: 1,
      timeMs: 1,
      wallMs: 1,
      clusterVersion: 2,
    })
  }
}
