import type { Placement } from '@synod/runtime/protocol'
import { expect, test, vi } from 'vitest'
import { withPositionListener } from './inspection.ts'
import { replicaType } from './replicated/group.ts'

interface State {
  host: { index: number }
}

test('[OQ41] a position listener is called once for an event that applies commands or a snapshot, and for no other', () => {
  const replica = {
    type: replicaType,
    start: (): State => ({ host: { index: 0 } }),
    receive: (state: State, change: (state: State) => unknown) => change(state),
  }
  const listener = vi.fn()
  const placement = { type: replica, name: 'g', config: null } as unknown as Placement
  const observed = withPositionListener(placement, listener).type as unknown as typeof replica
  const state = observed.start()
  observed.receive(state, () => undefined)
  observed.receive(state, ({ host }) => Object.assign(host, { index: 100 }))
  observed.receive(state, () => Object.assign(state, { host: { index: 500 } }))
  expect(listener.mock.calls).toEqual([
    ['g', undefined],
    ['g', 100],
    ['g', undefined],
  ])
})
