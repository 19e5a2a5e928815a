/** Hosts the token table on a node: its file in the data folder, the actor that receives updates, and the timer. */

import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { type TokenTable, type TokenUpdate, tokensActorType } from '@synod/actors'
import type { RunningNode } from '@synod/runtime/host'
import { type ActorType, alignedDelayMs, type NodeId } from '@synod/runtime/protocol'
import { writeDurably } from '../../process/durable-file.ts'
import { codeOf } from '../../process/failure.ts'
import type { ClusterVersion } from '../cluster-version/cluster-version.ts'
import type { NodeTokens } from '../http/auth/remote-tokens.ts'
import type { TokenVerifier } from '../http/auth/token-verifier.ts'
import type { Log } from '../logging/log.ts'
import type { MapCache } from '../members/map-cache.ts'
import type { Metric } from '../metrics/metric.ts'
import { ExpiryWarnings, tokenMetrics } from './token-monitor.ts'
import { TokenSync, tickMs } from './token-sync.ts'

type Timeline = { readonly id: string } | undefined

const settledTicks = 10

interface DataFolder {
  readonly folder: string
  readonly isNew: boolean
  readonly timeline: Timeline
}

interface StartedNode {
  readonly running: Pick<RunningNode, 'node' | 'ask' | 'ready' | 'links'>
  readonly present: Pick<MapCache, 'now' | 'nodes'>
  readonly clusterVersion: Pick<ClusterVersion, 'report'>
  timeline(): Timeline
}

interface TokenFile {
  readonly timeline: string | undefined
  readonly table: TokenTable
}

/** Adopts the table if it is newer, and returns the node's version. */
type Receive = (table?: TokenTable) => number

const receiver: ActorType<Receive, TokenUpdate, Receive> = {
  type: tokensActorType,
  start: ({ config }) => config,
  receive(receive, event, out) {
    if (event.kind === 'message') receive(event.message.table)
    else if (event.kind === 'request') out.reply(event.request, receive(event.message.table))
  },
  describe: receive => ({ version: receive() }),
}

export class TokenService {
  readonly placement = {
    type: receiver,
    name: 'main',
    config: (table?: TokenTable): number => this.#adopt(table),
  }
  readonly #verifier: TokenVerifier
  readonly #path: string
  readonly #log: Log
  #timeline: () => Timeline
  #node: StartedNode | undefined
  #sync: TokenSync | undefined
  #timer: NodeJS.Timeout | undefined
  /** Ends the long wait of a settled node. Undefined at other times. */
  #wake: (() => void) | undefined

  constructor(verifier: TokenVerifier, { folder, isNew, timeline }: DataFolder, log: Log) {
    this.#verifier = verifier
    this.#path = join(folder, 'tokens.json')
    this.#log = log
    this.#timeline = () => timeline
    try {
      const file = JSON.parse(readFileSync(this.#path, 'utf8')) as TokenFile
      // [TK8] The file may have outlived its store.
      if (isNew || file.timeline !== timeline?.id) rmSync(this.#path)
      else verifier.replace(file.table)
    } catch (error) {
      if (codeOf(error) !== 'ENOENT')
        log('warn', 'cannot read tokens.json; fetching the tokens from the cluster', { err: error })
    }
  }

  /** For backups. Undefined until the node has a copy, or knows that there are no tokens. */
  table(): TokenTable | undefined {
    const { isConfirmed, table } = this.#verifier
    return isConfirmed || table.version > 0 ? table : undefined
  }

  start(node: StartedNode): void {
    const { running, present } = node
    const sync = new TokenSync({
      node: running,
      verifier: this.#verifier,
      map: () => present.now,
      peers: () =>
        present
          .nodes()
          .flatMap(({ id, hasLeft }) =>
            id === running.node || (hasLeft && !isLinked(running, id)) ? [] : (id as NodeId),
          ),
      adopt: table => this.#adopt(table),
    })
    this.#node = node
    this.#sync = sync
    this.#timeline = node.timeline
    const warnings = new ExpiryWarnings(this.#log)
    // The ticks of a settled node have almost nothing to do, so they share one wakeup.
    const schedule = (ticks: number): void => {
      clearTimeout(this.#timer)
      this.#wake = ticks > 1 ? () => schedule(1) : undefined
      const delayMs = alignedDelayMs(ticks * tickMs, Date.now())
      this.#timer = setTimeout(() => {
        warnings.check(this.#verifier.table, Date.now())
        for (let count = 0; count < ticks && running.ready(); count++) void sync.tick()
        schedule(sync.isSettled ? settledTicks : 1)
      }, delayMs).unref()
    }
    schedule(1)
  }

  metrics(): readonly Metric[] {
    return tokenMetrics(this.#verifier.table, Date.now())
  }

  stop(): void {
    this.#wake = undefined
    clearTimeout(this.#timer)
  }

  notReady(): string | undefined {
    return this.#sync?.isLoading ? 'the node is fetching the API tokens' : undefined
  }

  local(): NodeTokens {
    const { isConfirmed, table } = this.#verifier
    return { clusterId: this.#node?.clusterVersion.report().identity?.id, isConfirmed, table }
  }

  /** Resolves to the nodes that have not acknowledged this committed table. */
  publish(table: TokenTable): Promise<readonly NodeId[]> {
    if (this.#sync === undefined) throw new Error('the token service has not started')
    return this.#sync.publish(table)
  }

  #adopt(table: TokenTable | undefined): number {
    const { version } = this.#verifier.table
    if (table === undefined || table.version <= version) return version
    // A revocation takes effect even if the disk is full.
    this.#verifier.replace(table)
    this.#wake?.()
    try {
      writeDurably(
        this.#path,
        `${JSON.stringify({ timeline: this.#timeline()?.id, table } satisfies TokenFile)}\n`,
      )
    } catch (error) {
      this.#log(
        'error',
        'cannot write tokens.json; a restart without quorum would use outdated metrics tokens',
        { err: error },
      )
    }
    return table.version
  }
}

/** A drained node serves clients until it is stopped. */
function isLinked(running: StartedNode['running'], id: string): boolean {
  return running.links().some(({ peer }) => peer === id)
}
