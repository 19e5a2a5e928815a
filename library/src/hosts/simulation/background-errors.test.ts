import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type Application, actor, Impossible, saga, workflow } from '../../index.ts'
import { simulate } from './simulate.ts'

function faultyCode(): never {
  throw new TypeError('a planted bug')
}

const reject = { call: () => Promise.reject(new Impossible('sold out')) }
const Body = workflow({ type: 'bodies', run: async () => faultyCode() })
const Undo = saga({
  type: 'undos',
  steps: { hold: { call: () => 1, undo: { call: faultyCode, maxAttempts: 3 } }, reject },
})
const Condition = saga({ type: 'conditions', steps: { send: { when: faultyCode, call: () => 1 } } })
const Lot = actor({
  type: 'lots',
  state: () => ({ text: '' }),
  timers: {
    close: faultyCode,
    grow: lot => {
      lot.text = 'x'.repeat(5_000_000)
    },
  },
  on: { open: (_lot, name: string, { timer }) => timer(name as 'close', 100) },
})
const code = { actors: [Lot], runs: [Body, Undo, Condition], deadlineMs: 120_000 }
const strict = { ...code, failOnBackgroundErrors: true }
const starts: Record<string, (app: Application) => Promise<unknown>> = {
  'workflow bodies a is parked': app => app.transaction(tx => tx.run(Body, 'a', {} as never)),
  'saga undos a is parked': app => app.transaction(tx => tx.run(Undo, 'a', {})),
  'timer close of lots a failed': app => app.get(Lot, 'a').open('close'),
}

test.each(Object.entries(starts))('[AP141] the option fails the simulation: %s', async (summary, start) => {
  for (const more of [{ faults: false }, { faults: false, clients: 1 }, { seeds: 1 }])
    await expect(simulate({ ...strict, ...more, from: 7 }, start, () => sleep(60_000))).rejects.toMatchObject(
      {
        code: 'SYNOD_SIMULATION_FAILED',
        message: expect.stringMatching(new RegExp(`seed 7: ${summary}.*a planted bug.*faultyCode`, 's')),
      },
    )
})

test('[AP141] so does a condition that throws, even if the program catches SagaParked and ends', () =>
  expect(
    simulate({ ...strict, faults: false }, app => app.run(Condition, 'a', {}).catch(() => 0)),
  ).rejects.toThrow('parked at send\na planted bug'))

test('[AP141] a timer whose state is too large fails it too', () =>
  expect(
    simulate(
      { ...strict, faults: false },
      app => app.get(Lot, 'a').open('grow'),
      () => sleep(5_000),
    ),
  ).rejects.toThrow('timer grow of lots a failed'))

test('[AP141] with failOnBackgroundErrors: false, each error is printed once, and the simulation passes', async () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => write.mockRestore())
  await simulate({ ...code, faults: false, seeds: 2, failOnBackgroundErrors: false }, async app => {
    for (const start of Object.values(starts)) await start(app)
    await sleep(20_000)
  })
  expect(write.mock.calls.map(([text]) => text)).toEqual(
    Array(3).fill(expect.stringMatching(/seed 1: .*faultyCode/s)),
  )
})

test('[AP141] under faults, a run that timeouts have parked is not a bug', () => {
  const Slow = saga({
    type: 'slow',
    steps: {
      hold: {
        call: () => 1,
        undo: {
          maxAttempts: 1,
          timeoutMs: 100,
          call: (_args, _key, { signal }) => sleep(1_000, 0, { signal }),
        },
      },
      reject,
    },
  })
  return simulate(
    { ...strict, runs: [Slow], seeds: 1 },
    app => app.transaction(tx => tx.run(Slow, 'a', {})),
    async app => {
      while ((await app.sagas.status(Slow, 'a'))?.state !== 'parked') await sleep(1_000)
    },
  )
})
