/**
 * Damages the files of one node, and judges its behaviour. Either the node refuses to start, names the file and the
 * remedy, and the remedy brings it back. Or the node starts, and holds the same data as the others. Each trial damages
 * another node. While that node is down, the vote of the previously damaged node counts. If that one had come back with
 * less data, or with other data, reads and writes would show it. Every second trial damages all state files instead of
 * `node.db`. The node must then recover without help.
 */

import assert from 'node:assert/strict'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import type { Client } from '@synod/cluster/client'
import { connectAsOwner } from '../as-owner.fixture.ts'
import { until } from '../processes/cluster.fixture.ts'
import type { Nodes } from '../processes/nodes.fixture.ts'
import { random } from '../seed.ts'
import { damageFiles, stateFilesIn } from './damaging.ts'
import { nodeIds, oneOf, onNodes, type Stage } from './stage.ts'

export const damage: Stage = {
  name: 'damage',
  summary: 'bits flipped, pages zeroed, files cut: refused, or repaired from the others; never served',
  unit: 'trials',
  long: 200,
  short: 4,
  run: (trials, say) =>
    onNodes(say, {}, async nodes => {
      await nodes.startAll()
      const model = new Model(nodes)
      const ends: Record<End, number> = { refused: 0, recovered: 0, unharmed: 0, stateFiles: 0 }
      let victim = ''
      for (let trial = 1; trial <= trials; trial++) {
        victim = oneOf(nodeIds.filter(id => id !== victim))
        const { done, end } = await (trial % 2 === 0 ? tryStateFiles : tryOne)(nodes, model, victim)
        ends[end] += 1
        say(`${trial}: ${end}: ${done}`)
      }
      say(JSON.stringify(ends))
      model.close()
      if (trials >= enough) judge(ends)
    }),
}

type End = 'refused' | 'recovered' | 'unharmed' | 'stateFiles'

/** With fewer trials, one of the outcomes may be missing by chance. */
const enough = 50

/** If no node ever notices the damage, the test proves nothing. */
function judge({ refused, recovered }: Record<End, number>): void {
  assert.ok(refused > 0, 'no damaged file was refused')
  assert.ok(recovered > 0, 'no node has recovered from the others')
}

async function tryOne(nodes: Nodes, model: Model, victim: string): Promise<{ done: string; end: End }> {
  await model.change(20)
  const before = await nodes.standing(victim)
  await nodes.stop(victim, oneOf(['SIGTERM', 'SIGKILL', 'SIGKILL']))
  await model.check()
  if (random() < 0.5) await model.change(5)
  const done = damageFiles(join(nodes.data(victim), 'node.db'))
  try {
    const refused = await refusal(nodes, victim)
    if (refused !== undefined) await wayOut(nodes, victim, refused)
    const after = await nodes.standing(victim)
    const end =
      refused !== undefined ? 'refused' : after.incarnation === before.incarnation ? 'unharmed' : 'recovered'
    assert.equal(await nodes.soundness(), 'ok')
    await model.check()
    return { done, end }
  } catch (error) {
    throw new Error(`${victim}, ${done}: ${nodes.running(victim)?.said() ?? 'it is down'}`, { cause: error })
  }
}

async function tryStateFiles(
  nodes: Nodes,
  model: Model,
  victim: string,
): Promise<{ done: string; end: End }> {
  await model.change(20)
  // A replica has no state file until its first checkpoint.
  await until('each replica has a checkpoint', async () =>
    (await nodes.groups(victim)).every(({ applied, flushed = 0 }) => flushed > 0 || applied === 0),
  )
  const before = await nodes.standing(victim)
  await nodes.stop(victim, oneOf(['SIGTERM', 'SIGKILL', 'SIGKILL']))
  await model.check()
  const done = stateFilesIn(nodes.data(victim)).map(damageFiles).join('; ')
  assert.notEqual(done, '', `${victim} has no state file to damage`)
  try {
    assert.equal(await refusal(nodes, victim), undefined)
    await model.check()
    await nodes.verified()
    assert.equal((await nodes.standing(victim)).incarnation, before.incarnation)
    return { done, end: 'stateFiles' }
  } catch (error) {
    throw new Error(`${victim}, ${done}: ${nodes.running(victim)?.said() ?? 'it is down'}`, { cause: error })
  }
}

/** Starts the node. Returns its message if it refuses to run, and undefined if it runs. */
async function refusal(nodes: Nodes, victim: string): Promise<string | undefined> {
  const node = nodes.start(victim)
  const ready = async () => (await fetch(`${nodes.url(victim)}/readyz`)).status === 200
  // A damaged row is only noticed by the actor that it belongs to, which may take a moment.
  await until('it is settled', async () => nodes.running(victim) === undefined || (await ready()))
  if (nodes.running(victim) === undefined) {
    assert.equal(await node.ended, 1, `it ended otherwise than by refusing: ${node.said()}`)
    return node.said().split('\n').at(-2) ?? ''
  }
  return undefined
}

/**
 * Follows the message: moves the file away, and starts the node again. Its write-ahead log may stay, because it then
 * belongs to no file.
 */
async function wayOut(nodes: Nodes, victim: string, message: string): Promise<void> {
  const file = join(nodes.data(victim), 'node.db')
  assert.ok(message.startsWith(`${file}: `), `the file is not named: ${message}`)
  assert.match(message, /the node recovers from its peers/)
  if (/\brow\b/.test(message)) assert.match(message, /the row .+ (is corrupt|cannot be found by its name)/)
  else if (/turn \d/.test(message)) assert.match(message, /turn \d+ is (corrupt in|missing from) the journal/)
  renameSync(file, `${file}.damaged`)
  nodes.start(victim)
  await nodes.ready(victim)
  assert.equal((await nodes.standing(victim)).amnesiac, true, 'it came back as if it had never been')
}

/** The written values, which must be read again. */
class Model {
  readonly #values = new Map<string, string>()
  readonly #client: Client
  #writes = 0

  constructor(nodes: Nodes) {
    this.#client = connectAsOwner(nodes.ids.map(id => nodes.url(id)))
  }

  async change(count: number): Promise<void> {
    await Promise.all(
      Array.from({ length: count }, async () => {
        const key = `damage-${Math.floor(random() * maxKeys)}-${this.#writes % count}`
        const value = `${++this.#writes} ${'x'.repeat(random() * maxBytes)}`
        await until(`${key} is written`, async () => (await this.#client.put('kv', key, value)) > 0)
        this.#values.set(key, value)
      }),
    )
  }

  async check(): Promise<void> {
    await Promise.all(
      [...this.#values].map(async ([key, value]) => {
        let found: unknown
        await until(`${key} can be read`, async () => {
          found = (await this.#client.get('kv', key))?.value
          return true
        })
        assert.equal(found, value, `${key} reads otherwise than it was written`)
      }),
    )
  }

  close(): void {
    this.#client.close()
  }
}

const maxKeys = 8
const maxBytes = 6_000
