/**
 * A cluster grows from one node to seven, and shrinks to three, while clients buy, write, and append to lists. In each
 * change from three nodes on, a node is killed; from five on, another one loses its disk, too.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type RealCluster, until } from '../processes/cluster.fixture.ts'
import { startLoad } from '../processes/load.fixture.ts'
import { onCluster, oneOf, type Say, type Stage } from './stage.ts'

const sizes = [3, 5, 7, 5, 3]

export const members: Stage = {
  name: 'members',
  summary: 'from one node to seven, and back to three: nodes join, leave, are killed, and lose their disks',
  unit: 'cycles',
  long: 3,
  short: 1,
  run: (cycles, say) =>
    onCluster(
      say,
      async ({ cluster, folder }) => {
        const url = cluster.url(0)
        const loads = [
          await startLoad('shop', url, { create: true, keys: 50, users: 4 }),
          await startLoad('register', url, { history: join(folder, 'register.jsonl'), users: 4 }),
          await startLoad('append', url, { history: join(folder, 'append.jsonl'), users: 4 }),
        ]
        const present = new Set(['n1'])
        for (let cycle = 1; cycle <= cycles; cycle++)
          for (const size of sizes) await change(cluster, present, size, say)
        for (const load of loads) {
          say(`${await load.end()} steps done`)
          // A killed node cannot answer the requests that it had.
          const odd = load.reasons().filter(reason => /^5\d\d$/.test(reason) && reason !== '503')
          assert.deepEqual(odd, [])
        }
      },
      ['--nodes', '1'],
    ),
}

async function change(cluster: RealCluster, present: Set<string>, size: number, say: Say): Promise<void> {
  const before = [...present]
  await Promise.all([reach(cluster, present, size), disturb(cluster, before)])
  await cluster.allReady()
  say(`${before.join(' ')} → ${[...present].join(' ')}`)
}

async function reach(cluster: RealCluster, present: Set<string>, size: number): Promise<void> {
  while (present.size < size) {
    const [, id = ''] = /^(n\d+) has joined/.exec(await done(cluster, 'join')) ?? []
    present.add(id)
  }
  while (present.size > size) {
    const leaving = oneOf([...present])
    await done(cluster, 'drain', leaving)
    present.delete(leaving)
  }
}

async function disturb(cluster: RealCluster, nodes: readonly string[]): Promise<void> {
  if (nodes.length < 3) return
  const killed = oneOf(nodes)
  await cluster.fault({ kind: 'kill', node: killed })
  await cluster.fault({ kind: 'restart', node: killed })
  await cluster.allReady()
  if (nodes.length >= 5) await cluster.loseDisk(oneOf(nodes.filter(node => node !== killed)))
}

/** While the directory elects a leader, orders are refused. */
async function done(cluster: RealCluster, ...command: readonly [string, ...string[]]): Promise<string> {
  let said = ''
  await until(command.join(' '), async () => {
    const { code, stdout, stderr } = await cluster.cli(...command)
    if (code !== 0) throw new Error(stderr)
    said = stdout
    return true
  })
  return said
}
