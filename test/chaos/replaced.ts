/**
 * A node returns with an empty folder, or with yesterday's copy of it. The others recognise this. The node has no vote
 * until it has caught up with them (the amnesia rule).
 *
 * In a group of three, a member recovers from both others. So while one of them is away, the member without memory
 * cannot recover, and there is no majority. A write that was acknowledged in this time would rest on a vote by a member
 * that has forgotten.
 */

import assert from 'node:assert/strict'
import { cpSync, mkdirSync, rmSync } from 'node:fs'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { until } from '../processes/cluster.fixture.ts'
import type { Nodes, Standing } from '../processes/nodes.fixture.ts'
import { nodeIds, onNodes, type Stage } from './stage.ts'

/** Short, because most of the requests here get no answer. */
const deadlineMs = 2_000
/** Enough keys for every group of the keyspace. */
const keys = Array.from({ length: 24 }, (_, number) => `key${number}`)

function replacing(what: 'empty' | 'old', summary: string): Stage {
  return {
    name: `${what}-folder`,
    summary: `${summary}: recognised, without a vote until it has caught up`,
    unit: 'cycles',
    long: 10,
    short: 1,
    run: (cycles, say) =>
      onNodes(say, { config: { deadlineMs } }, async nodes => {
        await nodes.startAll()
        for (let cycle = 0; cycle < cycles; cycle++) {
          const [victim = '', away = '', left = ''] = nodeIds.map((_, at) => nodeIds[(cycle + at) % 3])
          const incarnation = await replace(nodes, what, { victim, away, left, cycle })
          say(`cycle ${cycle + 1}: ${victim} came back as ${incarnation}`)
        }
      }),
  }
}

interface Cast {
  readonly victim: string
  readonly away: string
  readonly left: string
  readonly cycle: number
}

async function replace(nodes: Nodes, what: 'empty' | 'old', cast: Cast): Promise<string> {
  const { victim, away, left, cycle } = cast
  await writeAll(nodes, `${cycle} before`)
  const copy = `${nodes.data(victim)}.old`
  await nodes.stop(victim)
  cpSync(nodes.data(victim), copy, { recursive: true })
  nodes.start(victim)
  await nodes.allReady()
  // One node is away, so these writes need the votes of the victim. The victim is about to forget votes that counted.
  await nodes.stop(away, 'SIGKILL')
  await writeAll(nodes, `${cycle} after`)
  const before = await nodes.standing(victim)
  await nodes.stop(victim, 'SIGKILL')
  rmSync(nodes.data(victim), { recursive: true })
  if (what === 'old') cpSync(copy, nodes.data(victim), { recursive: true })
  else mkdirSync(nodes.data(victim))
  rmSync(copy, { recursive: true })

  nodes.start(victim)
  await nodes.reaches(victim, `${victim} knows that it forgot`, async () => {
    const answer = await fetch(`${nodes.url(victim)}/readyz`)
    return (await answer.text()).includes(`${victim} has lost its data`)
  })
  await expectNoVote(nodes, left, cycle)
  nodes.start(away)
  await nodes.allReady()
  const now = await nodes.standing(victim)
  assert.ok(now.amnesiac && lifeOf(now) > lifeOf(before), `${victim} is ${JSON.stringify(now)}`)
  await expectAll(nodes, `${cycle} after`)
  await nodes.stop(away, 'SIGKILL')
  // One node is away, so these writes need the vote of the node that had forgotten.
  await writeAll(nodes, `${cycle} again`)
  await expectAll(nodes, `${cycle} again`)
  nodes.start(away)
  await nodes.allReady()
  return now.incarnation
}

const lifeOf = ({ incarnation }: Standing) => Number(incarnation.split('-')[0])

/** No write may be acknowledged, in any group. */
async function expectNoVote(nodes: Nodes, left: string, cycle: number): Promise<void> {
  const headers = { 'Content-Type': 'application/json' }
  const answers = await Promise.all(
    keys.map(key =>
      asOwner(`${nodes.url(left)}/kv/kv/vain-${cycle}-${key}`, { method: 'PUT', headers, body: '1' }),
    ),
  )
  for (const { status } of answers) assert.ok(status === 503 || status === 504, `it was answered ${status}`)
}

async function writeAll(nodes: Nodes, value: string): Promise<void> {
  const client = connectAsOwner(nodes.ids.map(id => nodes.url(id)))
  await Promise.all(
    keys.map(key => until(`${key} is written`, async () => (await client.put('kv', key, value)) > 0)),
  )
  client.close()
}

async function expectAll(nodes: Nodes, value: string): Promise<void> {
  const client = connectAsOwner(nodes.ids.map(id => nodes.url(id)))
  for (const key of keys) assert.equal((await client.get('kv', key))?.value, value)
  client.close()
}

export const replacedStages = [
  replacing('empty', 'a node returns with an empty folder'),
  replacing('old', "a node returns with yesterday's copy of its folder"),
]
