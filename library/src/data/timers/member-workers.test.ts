import { Simulation } from '@synod/runtime/simulation'
import { expect, onTestFinished, test, vi } from 'vitest'
import { keyIn, play, playGroups, Shelf } from '../../app.fixture.ts'
import { nodesFor, Process } from '../../hosts/simulation/process.ts'
import { saga } from '../../runs/journal/definition.ts'
import { WorkOffers } from '../groups/work-offers.ts'

const Job = saga({ type: 'jobs', steps: { work: { call: async () => 1 } } })

test.each([1, 3])('[CN15] a member runs a saga if %i replicas of its group are not workers', count => {
  const poll = vi.spyOn(WorkOffers.prototype, 'poll')
  onTestFinished(() => poll.mockRestore())
  const sim = new Simulation({ seed: 1, nodes: nodesFor(3) })
  return sim.play(async environment => {
    const [first] = sim.nodes.map(
      (node, at) =>
        new Process(
          { sim, node, environment, asleepMs: () => 0 },
          { actors: [], runs: [Job], replicas: 3, worker: at >= count },
        ),
    )
    const app = (first as Process).application
    for (const key of [keyIn(0, 'first'), keyIn(0, 'after-idle')]) {
      await app.transaction(tx => tx.run(Job, key))
      await environment.sleep(2_000)
      expect(await app.sagas.status(Job, key)).toMatchObject({ state: 'completed' })
      await environment.sleep(11_000)
      poll.mockClear()
      await environment.sleep(2_000)
      expect(poll).not.toHaveBeenCalled()
    }
  })
})

test('[CN15] a member runs a saga that the leader of the only group does not define', () =>
  play(
    [],
    async ({ environment, apps: [, , app] }) => {
      await app.transaction(tx => tx.run(Job, 'a', {}, { delayMs: 100 }))
      await environment.sleep(2_000)
      expect(await app.sagas.status(Job, 'a')).toMatchObject({ state: 'completed' })
    },
    [],
    process => (process === 2 ? [Job] : []),
  ))

test('[CN15] a member fires the timer of an actor that no replica of its group defines', () =>
  playGroups(
    process => (process === 4 ? [Shelf] : []),
    async ({ environment, apps: [, , , , app] }) => {
      await app.get(Shelf, keyIn(0)).closeIn({ ms: 100 })
      await environment.sleep(5_000)
      expect(await app.read(Shelf, keyIn(0))).toMatchObject({ state: { left: 0 } })
    },
  ))
