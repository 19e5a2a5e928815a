/** The recordings of simulated runs, against the simulator's own traces. */
import { messages } from '@synod/actors'
import { type RecordingEntry, readBlocks } from '@synod/runtime/host'
import { Recording, type TraceLine } from '@synod/runtime/simulation'
import { describe, expect, test } from 'vitest'
import { differences, recorded, traced } from '../simulation/history.ts'
import { runSeed } from '../simulation/runner/one-seed.ts'
import { suites } from '../simulation/suites.ts'

/** Every simulation starts at this wall time. */
const startMs = Date.UTC(2026, 0, 1)
/** Lost, late and doubled messages, cuts, clogs, crashes, pauses, wrong clocks and full disks. */
const seeds = [4, 9]

/** No message is held back longer. */
const heldMs = 3_000

async function run(suite: string, seed: number) {
  const recording = new Recording(messages)
  const lines: TraceLine[] = []
  const { hash, error } = await runSeed({ suite, seed }, { recording, trace: line => lines.push(line) })
  expect(error).toBeUndefined()
  return { hash, lines, bytes: Buffer.concat(recording.blocks()) }
}

/** The messages that arrived, or are known as lost, by receiver and position. */
function fates(entry: RecordingEntry): string[] {
  if (entry.kind === 'lost') return [`${entry.node} ${entry.cause}`]
  if (entry.kind !== 'received') return []
  return Array.from({ length: entry.count }, (_, index) => `${entry.node} ${entry.first - index}`)
}

describe('the recording of a simulated run', () => {
  const runs = suites.flatMap(({ name }) => seeds.map(seed => ({ name, seed })))
  test.each(runs)(
    'tells the same as its trace, event for event: $name, seed $seed',
    async ({ name, seed }) => {
      const { lines, bytes } = await run(name, seed)
      const history = recorded(bytes, startMs)
      expect(differences(traced(lines), history)).toEqual([])
      expect(history.size).toBeGreaterThan(0)
    },
  )

  test.each(seeds)('has the fate of each message that left, seed %i', async seed => {
    const { bytes } = await run('shop', seed)
    const entries = [...readBlocks(bytes)].flatMap(block => [...block.entries()])
    const endedMs = Math.max(...entries.map(({ atMs }) => atMs))
    const known = new Set(entries.flatMap(fates))
    const sent = entries.filter(entry => entry.kind === 'sent')
    const open = sent.filter(({ position, to }) => !known.has(`${to.split('/')[0]} ${position}`))
    expect(sent.length).toBeGreaterThan(1_000)
    expect(open.filter(({ atMs }) => atMs < endedMs - heldMs)).toEqual([])
  })

  test('changes nothing, and is the same every time', async () => {
    const [once, again] = [await run('shop', 7), await run('shop', 7)]
    expect(once.bytes.equals(again.bytes)).toBe(true)
    expect((await runSeed({ suite: 'shop', seed: 7 })).hash).toBe(once.hash)
  })
})
