import { NodeFaults } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { faultRoutes, firstFaults, withFirstFaults } from './faults.ts'

test('a node gets its first faults from its environment, with the time that is left of them', () => {
  const cut = { id: 'partition-1/n1-n2', action: 'cut', from: 'n1', to: 'n2', durationMs: 500 } as const
  const slow = { id: 'slow-disk-2', action: 'slow-disk', delayMs: 40 } as const
  expect(firstFaults({ ...withFirstFaults([cut, slow]) }, 1_000)).toMatchObject([
    { id: cut.id, action: 'cut', from: 'n1', to: 'n2', endsAt: 1_500 },
    { id: slow.id, action: 'slow-disk', delayMs: 40 },
  ])
  expect([withFirstFaults([]), firstFaults({}, 0)]).toEqual([{}, []])
})

test('[LV14] the routes serve a node that gets its faults after they were created', async () => {
  const node = { faults: undefined as NodeFaults | undefined, note: () => undefined }
  const routes = faultRoutes(node, () => 0)
  expect((await routes.request('/')).status).toBe(404)
  node.faults = new NodeFaults(() => undefined)
  expect(await (await routes.request('/')).json()).toEqual([])
})
