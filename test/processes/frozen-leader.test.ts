/** Clients leave a leader that is stopped with SIGSTOP, and its buffered requests change nothing when it resumes. */

import { join } from 'node:path'
import type { Leadership } from '@synod/actors'
import { expect, onTestFinished, test } from 'vitest'
import { Connection } from '../../cluster/src/client/connection.ts'
import { compareLeadership } from '../../cluster/src/client/leader-reports.ts'
import { connectAsOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { keyOf } from './load.fixture.ts'

test.each([
  ['Paxos', []],
  ['VR', ['--config', join(import.meta.dirname, 'vr.yaml')]],
])(
  '[GW41] [CL23] %s: the survivors report a higher ballot, and open writes take effect once',
  async (_, options) => {
    const cluster = await RealCluster.start(...options)
    onTestFinished(() => cluster.destroy())
    const urls = [0, 1, 2].map(node => cluster.url(node))
    const key = await keyOf(cluster, 'kv.0')
    const client = connectAsOwner(urls, { deadlineMs: 60_000 })
    const reported: Leadership[] = []
    const subscribers = urls.map(
      url =>
        new Connection(
          url,
          undefined,
          () => undefined,
          undefined,
          ({ groups }) => {
            if (groups['kv.0'] !== undefined) reported.push(groups['kv.0'])
          },
        ),
    )
    onTestFinished(() => {
      for (const one of [client, ...subscribers]) one.close()
    })
    const append = (value: number) => client.run([{ op: 'append', keyspace: 'kv', key, value }])
    const latest = () => reported.toSorted(compareLeadership).at(-1) as Leadership
    await append(0)
    await until('a leader is reported', async () => reported.length > 0)
    const frozen = latest()
    const values = Array.from({ length: 200 }, (_, at) => at + 1)
    const pid = await cluster.signal(frozen.leader, 'SIGSTOP')
    try {
      await Promise.all(values.map(append))
      await until('another leader is reported', async () => latest().leader !== frozen.leader)
    } finally {
      process.kill(pid, 'SIGCONT')
    }
    await cluster.verified()
    const stored = await client.get<number[]>('kv', key)
    expect(stored?.value.toSorted((a, b) => a - b)).toEqual([0, ...values])
  },
)
