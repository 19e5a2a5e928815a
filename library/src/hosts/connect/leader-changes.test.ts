/** A client follows the elections of scripted members. Time is virtual, and advances less than a probe takes (CN13). */

import type { LeaderReport } from '@synod/cluster/node/socket/leaders.ts'
import { nodeId } from '@synod/runtime/protocol'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { environment as system } from '../../application/releasable-timers.ts'
import type { ClientRequest, MemberResponse } from '../../data/groups/remote/client-protocol.ts'
import { idempotencyLimits } from '../../data/idempotency/model/records.ts'
import { Store } from '../../data/store/store.ts'
import { type Link, MemberPool } from './member-pool.ts'
import { clientPorts } from './remote-node.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const environment = { ...system, nowMs: () => Date.now(), random: () => 0 }
const group = 'app.0'
const names = ['n1', 'n2', 'n3'].map(nodeId)

class FakeMember implements Link {
  isClosed = false
  leaders: LeaderReport | undefined
  onReport: () => void = () => undefined
  clusterId = 'one'
  /** A blocked member records its commits, and responds to nothing. */
  isBlocked = false
  failure: 'unavailable' | undefined
  readonly commits: unknown[] = []
  readonly #name: string

  constructor(name: string) {
    this.#name = name
  }

  report(leader: string, view: number): void {
    const leadership = { leader: nodeId(leader), ballot: `${view}.${leader}.vr`, succession: 0 }
    this.leaders = { type: 'leaders', node: nodeId(this.#name), groups: { [group]: leadership } }
    this.onReport()
  }

  async request(request: ClientRequest, timeoutMs: number): Promise<MemberResponse> {
    if (request.type === 'transact') this.commits.push(request.id)
    if (this.isBlocked) return environment.sleep(timeoutMs).then(() => ({ type: 'noAnswer', sent: true }))
    if (request.type === 'app.hello') return this.#handshake()
    if (this.failure !== undefined) return { type: 'failed', status: this.failure, detail: this.#name }
    return { type: 'transacted', outcome: { status: 'committed', results: [] } }
  }

  close(): void {
    this.isClosed = true
  }

  /** n1 always claims to lead, as in the last handshake before a freeze. */
  #handshake(): MemberResponse {
    const shards = [{ shard: group, group, from: 0, to: 2 ** 32 }]
    return {
      type: 'member',
      node: nodeId(this.#name),
      clusterId: this.clusterId,
      level: 8,
      groups: [{ name: group, shards, members: names, isLeader: this.#name === 'n1' }],
      idempotency: idempotencyLimits(),
      canWrite: true,
      isIsolated: false,
    }
  }
}

type Members = [FakeMember, FakeMember, FakeMember]

async function start(prepare: (members: Members) => void) {
  const members = names.map(name => new FakeMember(name)) as Members
  prepare(members)
  const dial = (url: string, onReport: () => void): Link =>
    Object.assign(members[names.indexOf(nodeId(url))] as FakeMember, { onReport })
  const pool = new MemberPool({ urls: names, environment, dial })
  const store = new Store(clientPorts(pool, await pool.ready(1_000), environment).sessionNodes, environment)
  const committed = vi.fn()
  const commit = async (): Promise<void> => {
    void store.commitAlone([], { dueAt: Date.now() + 10_000 }, false).then(committed)
    await step()
  }
  return { members, pool, commit, committed, counts: () => members.map(({ commits }) => commits.length) }
}

const step = () => vi.advanceTimersByTimeAsync(100)
const ledByFirst = (members: readonly FakeMember[]): void => {
  for (const member of members) member.report('n1', 1)
}

test('[CN32] a stale claim of leadership loses against a higher ballot', async () => {
  const { commit, counts, pool } = await start(members => {
    ledByFirst(members)
    members[1].report('n3', 3)
  })
  await commit()
  expect(counts()).toEqual([0, 0, 1])
  expect(names.map(node => pool.shouldSkip(node, group))).toEqual([true, false, false])
})

test('[CN32] [CN4] the report of another cluster does not count', async () => {
  const { members, commit, counts } = await start(members => {
    ledByFirst(members)
    members[2].clusterId = 'two'
  })
  members[2].report('n2', 8)
  await commit()
  expect(counts()).toEqual([1, 0, 0])
})

test.each([
  ['reports ballots', ledByFirst],
  ['reports none', (members: Members) => ledByFirst(members.slice(1))],
])('[CN33] an open commit leaves a blocked leader that %s, under its ID', async (_, prepare) => {
  const { members, commit, committed } = await start(prepare)
  const [n1, n2, n3] = members
  n1.isBlocked = true
  await commit()
  n2.report('n3', 3)
  await step()
  expect(committed).toHaveBeenCalledOnce()
  expect([n1.commits.length, n3.commits]).toEqual([1, n1.commits])
})

test('[CN33] so does a retry, and the new leader is used although it has failed before', async () => {
  const { members, commit, committed, counts } = await start(ledByFirst)
  const [n1, n2, n3] = members
  n1.failure = 'unavailable'
  n2.isBlocked = true
  await commit()
  n1.failure = undefined
  n2.report('n2', 5)
  n3.report('n1', 7)
  await step()
  expect(committed).toHaveBeenCalledOnce()
  expect(counts()).toEqual([2, 1, 0])
})

test('[CN33] a commit stays with a leader that has handed over and names its successor', async () => {
  const { members, commit, counts } = await start(ledByFirst)
  members[0].isBlocked = true
  await commit()
  for (const member of members) member.report('n2', 2)
  await step()
  expect(counts()).toEqual([1, 0, 0])
})
