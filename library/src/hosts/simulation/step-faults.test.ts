import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { type Saga, type Step, saga } from '../../runs/journal/definition.ts'
import { Impossible } from '../../runs/journal/errors.ts'
import { append, hang, Ledger } from '../../runs/worker/sagas.fixture.ts'
import { simulate } from './simulate.ts'

/** Runs one saga for each seed. Returns `completed` or the name of its error, for each. */
async function outcomes(seeds: number, steps: Record<string, Step>, check = (_entries: string[]) => {}) {
  const Order = saga({ type: 'orders', steps: steps as never, exclusiveAttempts: false }) as Saga
  const ends: string[] = []
  await simulate(
    { actors: [Ledger], runs: [Order], seeds, deadlineMs: 60_000 },
    app =>
      app.run(Order, 'a').then(
        () => 'completed',
        ({ name }) => name,
      ),
    async (app, end) => {
      ends.push(end)
      await sleep(60_000)
      check(await app.get(Ledger, 'a').read())
    },
  )
  return ends
}

/** The service responds at once, so only a paused worker can make a request late. */
function refunds(forgetsKeys: boolean) {
  const charges = new Map<string, number>()
  const steps: Record<string, Step> = {
    hold: { ...append('hold'), undo: append('release') },
    charge: {
      call: (_, key) => void charges.set(key, charges.get(key) ?? 10),
      undo: { call: (_, key) => void (forgetsKeys ? charges.delete(key) : charges.set(key, 0)) },
    },
    ship: { call: () => Promise.reject(new Impossible('sold out')) },
  }
  return outcomes(30, steps, entries => {
    expect(entries).toEqual(['hold', 'release'])
    expect(charges.get('orders/a/charge') ?? 0, 'the balance').toBe(0)
    charges.clear()
  })
}

test('[SG20] a paused worker exposes a service that forgets a refunded key, in the same way each time', async () => {
  const failure = () => refunds(true).catch(({ message }) => message)
  const message = await failure()
  expect(message).toContain('the balance: expected 10')
  expect(await failure()).toBe(message)
})

test('[SG19, SG20] a service that remembers its keys passes', async () => {
  expect(new Set(await refunds(false))).toEqual(new Set(['Undone']))
})

test('[SG20] injected faults do not use up a single attempt or a short timeout', async () => {
  const charge = { call: () => {}, maxAttempts: 1, timeoutMs: 1_000, undo: { call: () => {} } }
  expect(new Set(await outcomes(15, { charge }))).toEqual(new Set(['completed']))
})

test('[SG20] a step may take an hour', { timeout: 120_000 }, async () => {
  const render: Step = {
    call: (_, _key, { signal }) => sleep(3_600_000, 1, { signal }),
    timeoutMs: 4_000_000,
  }
  expect(await outcomes(2, { render })).toEqual(['completed', 'completed'])
})

test('[SG20] a timeout ends a timer that has the signal, and abandons a step that never returns', async () => {
  const limits = { timeoutMs: 5_000, maxAttempts: 1 }
  const wait: Step = { ...limits, call: (_, _key, { signal }) => sleep(10_000, 1, { signal }) }
  expect(await outcomes(1, { wait })).toEqual(['Undone'])
  expect(await outcomes(1, { wait: { call: hang, timeoutMs: 5_000 } })).toEqual(['SagaParked'])
})

test('[SG1, SG20] a worker that resumes during a later step does not complete that step', async () => {
  let isCharged = false
  const steps: Record<string, Step> = {
    quote: { call: () => {} },
    charge: {
      async call() {
        await sleep(20_000)
        isCharged = true
      },
    },
    ship: { change: () => void expect(isCharged).toBe(true) },
  }
  const ends = await outcomes(20, steps, () => {
    isCharged = false
  })
  expect(new Set(ends)).toEqual(new Set(['completed']))
})

test('[AP41] AbortSignal.timeout follows virtual time', () =>
  simulate({ actors: [], seeds: 1 }, () =>
    expect(sleep(120_000, 1, { signal: AbortSignal.timeout(100_000) })).rejects.toThrow('timed out'),
  ))
