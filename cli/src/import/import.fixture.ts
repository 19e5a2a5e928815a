/** An actor type with every stored feature, and the first phase of an import without a cluster. */
import { Readable } from 'node:stream'
import { initialMap } from '@synod/actors'
import { Failure } from '@synod/cluster/process/failure.ts'
import { collection } from '@synod/library/data/collections/model/collection.ts'
import { counter } from '@synod/library/data/model/actors/counter.ts'
import { actor } from '@synod/library/data/model/actors/definition.ts'
import { newestClusterVersion, nodeId } from '@synod/runtime/protocol'
import { onTestFinished } from 'vitest'
import { z } from 'zod'
import type { Reporter } from './record.ts'
import { type StageOptions, stage } from './stage.ts'
import { Staging } from './staging.ts'
import type { Cluster } from './target.ts'

export const Wallet = actor({
  type: 'wallets',
  version: 2,
  migrations: {
    2: {
      from: [],
      to: ['balance'],
      run: (): never => {
        throw new Error('an imported state must not be migrated')
      },
    },
  },
  state: () => ({ zip: '', balance: 0, points: counter(0, { max: 100 }), ledger: collection<unknown>() }),
  schema: { state: z.object({ zip: z.string(), balance: z.number().min(0) }) },
  index: { zip: wallet => wallet.zip },
  timers: { fee: wallet => void wallet.ledger.append('fee'), renew: () => undefined },
  on: {
    move(wallet, zip: string) {
      wallet.zip = zip
    },
    reward: (wallet, points: number) => wallet.points.add(points),
    book(wallet, entries: readonly unknown[]) {
      for (const entry of entries) wallet.ledger.append(entry)
    },
    arm(_wallet, _args, { timer }) {
      timer('fee', 3_600_000)
      timer('renew', { at: Date.UTC(2100, 0) })
    },
    show: wallet => wallet,
    remove: (_wallet, _args, { deleteActor }) => deleteActor(),
  },
})

export function ndjson(rows: readonly object[]): string {
  return rows.map(row => `${JSON.stringify(row)}\n`).join('')
}

/** An old export, unless a row has `clockMs`. */
export function exportOf(rows: readonly object[], keyspace = 'app'): string {
  return ndjson([
    { type: 'header', format: 1, cluster: keyspace, keyspaces: [keyspace], warnings: [] },
    ...rows.map(row => ({ type: 'row', keyspace, ...row, version: 1 })),
    { type: 'end', rows: rows.length },
  ])
}

export function clusterWith(keyspace: string): Cluster {
  const map = initialMap({ nodes: [nodeId('n1')], keyspaces: { [keyspace]: { shards: 1, replicas: 1 } } })
  return {
    map,
    isApplication: keyspace === 'app',
    clusterVersion: newestClusterVersion,
    initialState: async () => undefined,
    defaults: async () => [],
  }
}

/** A `Failure` becomes the last of the `messages`, and leaves `result` undefined. */
export async function staged(
  input: string | readonly Buffer[],
  options: StageOptions = {},
  cluster = clusterWith('kv'),
) {
  const staging = new Staging()
  onTestFinished(() => staging.close())
  const messages: string[] = []
  const reporter: Reporter = {
    problem: (line, message) => messages.push(`line ${line}: ${message}`),
    warning: message => messages.push(message),
    note: () => undefined,
    progress: () => undefined,
  }
  const bytes = Readable.from(typeof input === 'string' ? [Buffer.from(input)] : input)
  const result = await stage(bytes, options, { staging, cluster, reporter }).catch(error => {
    if (!(error instanceof Failure)) throw error
    messages.push(error.message)
    return undefined
  })
  const values = Object.fromEntries(staging.first(100).map(({ key, value }) => [key, value]))
  return { result, staging, reporter, messages, values }
}
