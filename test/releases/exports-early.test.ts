/** The exports of the releases before 0.3.0. The lists record changes that 0.3.0 already contains, so they cannot grow. */
import { expect, test } from 'vitest'
import { breakingChangesSince } from './exports/releases.fixture.ts'

const changedSinceD7cd9f5c = [
  // Its internal state moved to disk.
  '@synod/actors replica',
  // No guarantee has the status `coming`.
  '@synod/cluster PromiseRow',
  '@synod/cluster promises',
  // `Slot.isRecovered` replaced `Slot.proposedBy`.
  '@synod/cluster/recording Slot',
  '@synod/cluster/recording Story',
  '@synod/cluster/recording criticalPathOf',
  '@synod/cluster/recording storyOf',
]

const changedSinceF3f364cc = [
  ...changedSinceD7cd9f5c,
  // `recorder.isOn` was removed.
  '@synod/runtime/host Kernel',
  '@synod/runtime/host KernelPorts',
  // The detection of lost state has different inputs and results.
  '@synod/runtime/host Standing',
  '@synod/runtime/host provesLoss',
  '@synod/runtime/host settle',
  // The incarnation of a frame is an object instead of a number.
  '@synod/runtime/simulation Simulation',
  // `votes` was removed.
  '@synod/actors GroupFigures',
  // The setter `added` became internal.
  '@synod/cluster/app Counter',
  '@synod/cluster/app counter',
  // The internal argument of its constructor changed. Programs call `connect`.
  '@synod/cluster/client Client',
  // See docs/reference/compatibility.md.
  '@synod/cluster/edge Door',
  '@synod/cluster/edge door',
  '@synod/cluster/edge guardedServer',
]

test.each([
  ['f3f364cc', changedSinceF3f364cc],
  ['d7cd9f5c', changedSinceD7cd9f5c],
] as const)('the exports of %s are compatible, except for the known changes', async (release, known) => {
  expect(await breakingChangesSince(release)).toEqual(
    Object.fromEntries(known.map(name => [name, expect.any(String)])),
  )
})

test('`defineActor` and `replicated` infer the same types as in cdf0ece', async () => {
  expect(await breakingChangesSince('cdf0ece', [])).toEqual({})
})
