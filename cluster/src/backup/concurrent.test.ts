import { address, nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { Bank, sumOf, total } from './bank.fixture.ts'
import { collect } from './collect.ts'
import { loadGroupStates } from './group-states.ts'

test('[BU23] later backups, from any node, do not abort one in progress', async () => {
  const bank = new Bank(1)
  bank.open(0)
  await bank.sim.play(async app => {
    // More than one chunk, so that the first backup must return to its capture.
    for (let key = 0; key < 12; key++) {
      const operations = [{ op: 'put', keyspace: 'notes', key: `large${key}`, value: 'x'.repeat(100_000) }]
      await app
        .through('n1')
        .ask(
          address(nodeId('n1'), 'session', 'main'),
          { type: 'transact', operations, deadlineMs: 5_000 },
          6_000,
        )
    }
    bank.takeNotes()
    const backup = (node: string) =>
      collect(
        { ask: app.through(node).ask, outside: app },
        { cluster: 'bank', map: async () => bank.map, madeMs: 0 },
      )
    let chunks = 0
    async function* slow() {
      for await (const frame of backup('n1')) {
        if (frame.type === 'blocks' && frame.group === 'notes.0') chunks++
        yield frame
        for (let round = 0; frame.type === 'begin' && round < 2; round++) {
          // Abandoned backups use up the captures of all members.
          for (let count = 0; count < 13 * round; count++) {
            await app.sleep(15)
            await backup('n3').next()
          }
          await app.sleep(50)
          const others = await Promise.all(['n1', 'n2'].map(node => loadGroupStates(backup(node))))
          expect(others.map(sumOf)).toEqual([total, total])
        }
      }
    }
    expect(sumOf(await loadGroupStates(slow()))).toBe(total)
    expect(chunks).toBeGreaterThan(1)
  })
})
