/**
 * Registers on quorums while a node dies. Elections are made impossible, so that a request which needs one would fail.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { RegisterOperation } from '../../cli/src/verify/checkers/history.ts'
import { checkLinearizability } from '../../cli/src/verify/checkers/linearizability.ts'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { historyFolder } from './load.fixture.ts'

const keyspace = 'presence'
const ids = ['n1', 'n2', 'n3']
const keys = ['a', 'b', 'c', 'd']

let cluster: RealCluster
beforeAll(async () => {
  const file = join(historyFolder(), 'cluster.yaml')
  writeFileSync(file, `{ shop: false, keyspaces: { kv: {}, ${keyspace}: { replication: registers } } }`)
  cluster = await RealCluster.start('--faults', '--config', file)
})
afterAll(() => cluster?.destroy())

/** Users of some nodes, who write and read until they are told to stop. */
class Users {
  readonly history: RegisterOperation[] = []
  readonly #users: readonly Promise<void>[]
  #goesOn = true

  constructor(urls: readonly string[], count: number) {
    this.#users = Array.from({ length: count }, (_, user) => this.#use(urls[user % urls.length] ?? '', user))
  }

  /** Rejects with the first request that failed. */
  async end(): Promise<readonly RegisterOperation[]> {
    this.#goesOn = false
    await Promise.all(this.#users)
    return this.history
  }

  /** Resolves when users have completed this many more requests. */
  async goOn(more: number): Promise<void> {
    const goal = this.history.length + more
    const failed = Promise.all(this.#users).then(() => undefined)
    await Promise.race([failed, until('users go on', () => this.history.length >= goal)])
  }

  async #use(url: string, user: number): Promise<void> {
    const client = connectAsOwner([url])
    try {
      for (let step = 1; this.#goesOn; step++) await this.#step(client, user, step)
    } finally {
      client.close()
    }
  }

  async #step(client: ReturnType<typeof connectAsOwner>, user: number, step: number): Promise<void> {
    const key = keys[(user + step) % keys.length] ?? ''
    const call = performance.now()
    const done = { client: `u${user}`, key, call, outcome: 'ok' } as const
    if (step % 2 === 0) {
      const output = (await client.get(keyspace, key))?.value ?? null
      this.history.push({ ...done, op: 'get', output, return: performance.now() })
    } else {
      const value = user * 1_000_000 + step
      await client.put(keyspace, key, value)
      this.history.push({ ...done, op: 'put', value, return: performance.now() })
    }
  }
}

interface RowsView {
  readonly first: readonly { readonly key: string; readonly value: string }[]
}

/** The entries that a replica has on its disk. */
async function entriesOn(node: number): Promise<string> {
  const response = await asOwner(`${cluster.url(node)}/admin/inspect/quorumReplica/${keyspace}.0`)
  const { rows } = (await response.json()) as { rows: RowsView }
  return JSON.stringify(rows.first.filter(({ key }) => key.startsWith('k/')))
}

test('a dead node makes no request fail or wait for an election, and gets everything when it returns', async () => {
  const leader = await cluster.leaderOf('kv.0')
  const others = ids.filter(id => id !== leader).map(id => ids.indexOf(id))
  const users = new Users(
    others.map(node => cluster.url(node)),
    12,
  )
  await users.goOn(200)
  await cluster.fault({ kind: 'drop', messageType: 'preVote' })
  await cluster.fault({ kind: 'kill', node: leader })
  await users.goOn(1_000)
  const history = await users.end()
  // Nobody could be elected: the log of the other keyspace has no leader.
  const client = connectAsOwner([cluster.url(others[0] ?? 0)], { deadlineMs: 500 })
  await expect(client.put('kv', 'a', 1)).rejects.toThrow()
  client.close()
  expect(checkLinearizability(history)).toMatchObject({ verdict: 'ok', keys: keys.length })
  await cluster.mend()
  await cluster.allReady()
  await until('all replicas are equal', async () => {
    const [first, ...rest] = await Promise.all(ids.map((_, node) => entriesOn(node)))
    return first !== '[]' && rest.every(one => one === first)
  })
})

test('a node that votes is not replaced: the answer names the keyspace, and the way out', async () => {
  const { code, stderr } = await cluster.cli('replace', 'n2')
  expect(code).toBe(1)
  expect(stderr).toContain(
    `n2 votes in the quorum keyspaces ${keyspace}, whose replicas cannot move: start the new machine as n2`,
  )
  expect(await cluster.nodes()).toHaveLength(3)
})
