/** Damaged state files on real nodes, after the log has been truncated. (../chaos/ damages them at random.) */

import { existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { connectAsOwner } from '../as-owner.fixture.ts'
import { stateFilesIn } from '../chaos/damaging.ts'
import { until, untilNewestLevel } from './cluster.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

/** Together larger than the retained log. */
const keys = Array.from({ length: 60 }, (_, at) => `key${at}`)
const valueFor = (key: string) => `${key} `.padEnd(400_000, 'x')

async function startFilled(count: number) {
  const members = Object.fromEntries(Object.entries(localMembers(await freeBasePort())).slice(0, count))
  const nodes = new Nodes({ members, config: { keyspaces: { kv: { groups: 1 } } } })
  onTestFinished(() => nodes.destroy())
  await nodes.startAll()
  await untilNewestLevel(nodes.ids.map(id => nodes.data(id)))
  const client = connectAsOwner(nodes.ids.map(id => nodes.url(id)))
  onTestFinished(() => client.close())
  const put = (key: string) =>
    until(`${key} is written`, async () => (await client.put('kv', key, valueFor(key))) > 0)
  for (const key of keys) await put(key)
  /** Stops a node after a checkpoint, and returns its largest state file. */
  const stop = async (id: string) => {
    await until('a checkpoint', async () =>
      (await nodes.groups(id)).every(({ applied, flushed }) => applied === flushed),
    )
    await nodes.stop(id)
    return stateFilesIn(nodes.data(id)).sort((a, b) => statSync(b).size - statSync(a).size)[0] as string
  }
  const expectAll = async () => {
    await nodes.verified()
    for (const key of keys) expect((await client.get('kv', key))?.value === valueFor(key)).toBe(true)
  }
  return { nodes, stop, expectAll }
}

function flipBit(file: string): void {
  const bytes = readFileSync(file)
  const at = bytes.indexOf('key7 xxx')
  writeFileSync(file, bytes.fill('j', at, at + 1))
}

test('[DF20, RP26] each node in turn rebuilds a damaged state file from its peers, and keeps its votes', async () => {
  const { nodes, stop, expectAll } = await startFilled(3)
  const damages = { n1: flipBit, n2: rmSync, n3: (file: string) => truncateSync(file, 20_000) }
  for (const [id, damage] of Object.entries(damages)) {
    const { incarnation } = await nodes.standing(id)
    const file = await stop(id)
    damage(file)
    const node = nodes.start(id)
    // Nothing reads the flipped bit but the scrub.
    await nodes.reaches(id, 'the damage is reported', async () => node.said().includes(file))
    await nodes.reaches(id, 'the file is replaced', async () => !existsSync(file))
    await nodes.ready(id)
    await expectAll()
    expect(await nodes.standing(id)).toMatchObject({ incarnation })
  }
})

test('[RP26] a single node stops, names the damaged file and the remedy, and deletes nothing', async () => {
  const { nodes, stop } = await startFilled(1)
  const file = await stop('n1')
  // The block is too long for a correction (DF51).
  flipBit(file)
  const node = nodes.start('n1')
  expect(await node.ended).not.toBe(0)
  expect(node.said()).toContain(`${file}: the state file is corrupt`)
  expect(node.said()).toMatch(/restore a backup/i)
  expect(readFileSync(file).includes('jey7 xxx')).toBe(true)
})
