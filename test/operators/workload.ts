/**
 * A light load whose effect is known exactly. A write is one transaction that inserts a row into every keyspace and
 * increments its client's counter. Each client retries a write until it is acknowledged, so a lost write leaves a row
 * missing, and a write that ran twice leaves the counter too high. Each write is followed by a follower read.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseExport } from '../../cli/src/export/export.fixture.ts'
import { until } from '../processes/cluster.fixture.ts'
import { send, type Target } from '../processes/counted-load.fixture.ts'
import { ballastEnd } from './ballast.ts'

interface Write {
  /** The key and value of its rows, and its idempotency key. Never reused, even after a restore. */
  readonly id: string
  readonly keyspaces: readonly string[]
}

interface AcknowledgedWrite extends Write {
  readonly acknowledgedAtMs: number
}

interface Client {
  readonly counter: string
  acknowledged: AcknowledgedWrite[]
  /** The latest backup holds a prefix of `writes` with at least `minLength` entries. */
  backedUp: { readonly writes: readonly AcknowledgedWrite[]; readonly minLength: number }
}

interface Page {
  readonly entries: readonly { readonly key: string; readonly value: unknown }[]
  readonly more: boolean
  readonly ageMs?: number
  readonly local?: boolean
}

type Rows = Record<string, unknown>

/** Caps the rate of each client. */
const minWriteIntervalMs = 200

export class Workload {
  readonly #target: Target
  readonly #clients: readonly Client[] = ['count-a', 'count-b'].map(counter => ({
    counter,
    acknowledged: [],
    backedUp: { writes: [], minLength: 0 },
  }))
  #writes = 0
  #requests = 0

  constructor(target: Target) {
    this.#target = target
  }

  /** Writes while `action` runs. No request is outstanding when this resolves. */
  async during(keyspaces: readonly string[], action: () => Promise<unknown>): Promise<void> {
    let isRunning = true
    const writers = this.#clients.map(async client => {
      while (isRunning) {
        const iteration = this.#write(client, keyspaces).then(() => this.#followerRead(client))
        await Promise.all([iteration, sleep(minWriteIntervalMs)])
      }
    })
    const stop = (): void => {
      isRunning = false
    }
    await Promise.all([action(), ...writers].map(task => task.finally(stop)))
  }

  /** Like `during`, and records which writes the backup must and may contain. */
  async duringBackup(keyspaces: readonly string[], backup: () => Promise<unknown>): Promise<void> {
    const before = this.#clients.map(client => ({ client, minLength: client.acknowledged.length }))
    await this.during(keyspaces, backup)
    for (const { client, minLength } of before)
      client.backedUp = { writes: [...client.acknowledged], minLength }
  }

  /** Like `during`, and checks the export that `run` returns. */
  async duringExport(keyspaces: readonly string[], run: () => Promise<string>): Promise<void> {
    const before = this.#clients.map(client => ({ client, minLength: client.acknowledged.length }))
    const exported: Record<string, Rows> = Object.fromEntries(keyspaces.map(name => [name, {}]))
    await this.during(keyspaces, async () => {
      for (const { keyspace, key, value } of parseExport(await run())) {
        const rows = exported[keyspace]
        assert.ok(rows, `the export has an unknown keyspace: ${keyspace}`)
        if (key > ballastEnd) rows[key] = value
      }
    })
    const atCut = before.map(({ client, minLength }) => {
      const length = Number(exported.kv?.[client.counter])
      assert.ok(
        length >= minLength,
        `${client.counter} is ${length} in the export, expected at least ${minLength}`,
      )
      return { ...client, acknowledged: client.acknowledged.slice(0, length) }
    })
    for (const [keyspace, rows] of Object.entries(exported))
      expectRows(rows, atCut, keyspace, `the export of ${keyspace} is wrong`)
  }

  /** The restored counters say which of the concurrent writes the backup holds. `check` then expects their rows. */
  async rewindToBackup(): Promise<void> {
    const rows = await this.#scan('kv')
    for (const client of this.#clients) {
      const { writes, minLength } = client.backedUp
      const length = Number(rows[client.counter])
      assert.ok(
        minLength <= length && length <= writes.length,
        `${client.counter} is ${length} after the restore, expected ${minLength} to ${writes.length}`,
      )
      client.acknowledged = writes.slice(0, length)
      client.backedUp = { writes: writes.slice(0, length), minLength: length }
    }
  }

  /** Throws unless the keyspaces hold exactly the acknowledged writes, before and after some of them are retried. */
  async check(keyspaces: readonly string[]): Promise<void> {
    // Read first, because a retry would repair a lost write.
    for (const keyspace of keyspaces) await this.#checkRows(keyspace, `the rows of ${keyspace} are wrong`)
    for (const client of this.#clients) {
      const { acknowledged } = client
      for (const write of [...acknowledged.slice(0, 2), ...acknowledged.slice(-2)])
        await this.#submit(client, write)
    }
    await this.#checkRows('kv', 'a retried write ran twice')
  }

  /** Throws unless the node's own replicas hold exactly the acknowledged writes. */
  async checkReadReplica(url: string, keyspaces: readonly string[]): Promise<void> {
    for (const keyspace of keyspaces) {
      const rows = await scan(keyspace, path => this.#localRead(url, path))
      expectRows(rows, this.#clients, keyspace, `the rows of ${keyspace} on ${url} are wrong`)
    }
  }

  /** A replica that is still catching up falls back to the leader. */
  async #localRead(url: string, path: string): Promise<Page> {
    let page: Page = { entries: [], more: false }
    await until(`${url} serves ${path} locally`, async () => {
      page = await send<Page>({ url: () => url }, 0, `${path}&maxAgeMs=0`, {})
      return page.local === true
    })
    return page
  }

  async #checkRows(keyspace: string, problem: string): Promise<void> {
    expectRows(await this.#scan(keyspace), this.#clients, keyspace, problem)
  }

  /** The result must contain each write that was acknowledged longer ago than its stated age. */
  async #followerRead({ counter, acknowledged }: Client): Promise<void> {
    const maxAgeMs = acknowledged.length % 2 === 0 ? 0 : 1_000
    const sentAtMs = performance.now()
    const path = `/kv/kv?prefix=${counter}&maxAgeMs=${maxAgeMs}`
    // Pairs of reads go to the same node, so that each node gets both bounds.
    const { entries, ageMs } = await send<Page>(this.#target, Math.floor(acknowledged.length / 2), path, {})
    assert.ok(ageMs !== undefined && ageMs <= maxAgeMs, `${path} has the age ${ageMs}`)
    const count = Number(entries[0]?.value ?? 0)
    const minCount = 1 + acknowledged.findLastIndex(write => write.acknowledgedAtMs <= sentAtMs - ageMs)
    assert.ok(
      minCount <= count && count <= acknowledged.length,
      `${path} is ${count} at the age ${ageMs}, expected ${minCount} to ${acknowledged.length}`,
    )
  }

  async #write(client: Client, keyspaces: readonly string[]): Promise<void> {
    const write = { id: `write-${this.#writes++}`, keyspaces }
    await this.#submit(client, write)
    client.acknowledged.push({ ...write, acknowledgedAtMs: performance.now() })
  }

  async #submit({ counter }: Client, { id, keyspaces }: Write): Promise<void> {
    const operations = [
      ...keyspaces.map(keyspace => ({ op: 'put', keyspace, key: id, value: id })),
      { op: 'add', keyspace: 'kv', key: counter, amount: 1, initial: 0 },
    ]
    const request = {
      method: 'POST',
      headers: { 'Idempotency-Key': id },
      body: JSON.stringify({ operations }),
    }
    await send(this.#target, this.#requests++, '/tx', request)
  }

  #scan(keyspace: string): Promise<Rows> {
    return scan(keyspace, path => send<Page>(this.#target, this.#requests++, path, {}))
  }
}

async function scan(
  keyspace: string,
  read: (path: string) => Promise<Page>,
  after = ballastEnd,
): Promise<Rows> {
  const { entries, more } = await read(`/kv/${keyspace}?limit=1000&after=${after}`)
  const rows = Object.fromEntries(entries.map(({ key, value }) => [key, value]))
  return more ? { ...rows, ...(await scan(keyspace, read, entries.at(-1)?.key)) } : rows
}

function expectRows(actual: Rows, clients: readonly Client[], keyspace: string, problem: string): void {
  const expected: Rows = {}
  for (const { counter, acknowledged } of clients) {
    if (keyspace === 'kv') expected[counter] = acknowledged.length
    for (const { id, keyspaces } of acknowledged) if (keyspaces.includes(keyspace)) expected[id] = id
  }
  const differences = Object.keys({ ...expected, ...actual })
    .filter(key => actual[key] !== expected[key])
    .map(key => `${key} is ${actual[key] ?? 'absent'}, expected ${expected[key] ?? 'absent'}`)
  assert.ok(differences.length === 0, `${problem}: ${differences.join('; ')}`)
}
