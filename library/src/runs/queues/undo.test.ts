import { describe, expect, test } from 'vitest'
import { type Saga, saga } from '../journal/definition.ts'
import { stepNamed } from '../journal/journal.ts'
import { ticketsOf } from '../journal/lanes.ts'
import type { SagaStatus } from '../journal/status.ts'
import { noEffects, startRun } from '../journal/transitions.ts'
import { workflow } from '../workflows/model/definition.ts'
import { decline, flows, loseResponse, withCluster } from '../workflows/workflows.fixture.ts'
import { queue } from './model/definition.ts'

const Files = queue({ name: 'files', perKey: { concurrency: 1 } })
/** Receives the run and the step, like `a1`. A compensation has a minus sign. */
type Edit = (name: string) => unknown
type OnFailure = (status: SagaStatus) => unknown

function editingSaga(edit: Edit, onFailure?: OnFailure): Saga {
  const step = (at: number) => ({
    queue: Files,
    queueKey: () => 'file',
    maxAttempts: 1,
    call: ({ run }: { run: string }) => edit(run + at),
    undo: { call: ({ run }: { run: string }) => edit(`-${run}${at}`) },
  })
  return saga({
    ...flows,
    onFailure,
    steps: { first: step(1), second: step(2), last: { call: decline } },
  }) as Saga
}

function editingWorkflow(edit: Edit, onFailure?: OnFailure): Saga {
  return workflow({
    ...flows,
    onFailure,
    async run(ctx) {
      for (const name of [`${ctx.key}1`, `${ctx.key}2`])
        await ctx.step('edit', () => edit(name), {
          queue: Files,
          queueKey: 'file',
          maxAttempts: 1,
          undo: () => edit(`-${name}`),
        })
      await ctx.step('last', decline)
    },
  }) as Saga
}

describe.each([
  ['sagas', editingSaga],
  ['workflows', editingWorkflow],
])('%s', (_, define) => {
  test('[QU8] calls and their compensations take the mutex', () =>
    withCluster(async cluster => {
      const [edits, reports]: [string[], string[]] = [[], []]
      let [running, maxRunning] = [0, 0]
      const edit: Edit = async name => {
        edits.push(name)
        maxRunning = Math.max(maxRunning, ++running)
        await cluster.sleep(100)
        running -= 1
      }
      cluster.deploy(define(edit, ({ state }) => reports.push(state)))
      for (const run of 'ab') await cluster.start(run, { run })
      await cluster.until(() => reports.length === 2)
      expect(reports).toEqual(['compensated', 'compensated'])
      expect(maxRunning).toBe(1)
      expect(edits.filter(name => name.includes('a'))).toEqual(['a1', 'a2', '-a2', '-a1'])
      expect(await cluster.app.sagas.queues()).toMatchObject([
        { admitted: 8, depth: 0, ready: 0, running: 0 },
      ])
    }))

  test.each([
    ['compensation', '-a2', decline, 0],
    ['call in doubt', 'a2', loseResponse, 1],
  ])('[QU9] a parked %s does not block the compensations of its run', (_what, failing, fail, paused) =>
    withCluster(async cluster => {
      const edits: string[] = []
      cluster.deploy(define(name => (name === failing ? fail() : edits.push(name))))
      await cluster.start('a', { run: 'a' })
      await cluster.settles('parked')
      expect(edits.at(-1)).toBe('-a1')
      expect(await cluster.app.sagas.queues()).toMatchObject([{ paused, depth: 0, running: 0 }])
      await cluster.app.sagas.skip(flows, 'a')
      await cluster.settles('compensated')
    }),
  )
})

test('[QU8] a stored slot of a compensated step is free', () => {
  const journal = startRun({ args: {}, definition: editingSaga(decline).specs }, noEffects)
  Object.assign(stepNamed(journal, 'first'), { state: 'compensated', slot: 'admitted', isUndoQueued: true })
  expect(ticketsOf(journal)).toEqual([])
})
