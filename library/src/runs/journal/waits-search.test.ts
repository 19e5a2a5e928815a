/** Explores every order of signals, timers, cancellation, rescheduling and lost workers for one saga. */
import assert from 'node:assert/strict'
import { expect, test } from 'vitest'
import type { RunEffects, RunEvent, RunTimer, TaskOutcome } from './events.ts'
import { copyJournal, isFinished, type Journal, runState, type StepSpec } from './journal.ts'
import { startRun, transition } from './transitions.ts'

interface World {
  journal: Journal
  timers: Record<RunTimer, boolean>
  /** What happened outside the journal. */
  effects: string[]
}

const effectsOn = (timers: World['timers']): RunEffects => ({
  setTimer: name => Object.assign(timers, { [name]: true }),
  cancelTimer: name => Object.assign(timers, { [name]: false }),
  retain() {},
})

function eventsIn({ journal: { lease, attempt }, timers }: World, definition: StepSpec[]): RunEvent[] {
  const outcomes: Record<string, TaskOutcome[]> = {
    evaluate: [
      { type: 'evaluated', atMs: 1 },
      { type: 'evaluated', isOmitted: true },
      { type: 'evaluated', error: 'bug' },
    ],
    execute: [{ type: 'succeeded' }, { type: 'rejected', message: '' }],
    compensate: [{ type: 'compensated', steps: lease?.task.steps ?? [] }],
    report: [{ type: 'reported' }],
  }
  return [
    ...(['wake', 'wait', 'deadline'] as const).filter(type => timers[type]).map(type => ({ type })),
    ...(outcomes[lease?.task.type ?? ''] ?? []).map(one => ({ ...one, owner: lease?.owner ?? '', attempt })),
    { type: 'claim', owner: lease === null ? 'first' : 'second', definition },
    { type: 'signal', signal: { name: 'paid', digest: '', value: 1 } },
    { type: 'reschedule', step: 'paid', atMs: 1 },
    { type: 'cancel', message: '' },
    { type: 'retry' },
  ]
}

function after(world: World, event: RunEvent): World | undefined {
  const next = {
    journal: copyJournal(world.journal),
    timers: { ...world.timers },
    effects: [...world.effects],
  }
  if (event.type in next.timers) next.timers[event.type as RunTimer] = false
  if (!transition(next.journal, event, effectsOn(next.timers))) return undefined
  if (event.type === 'signal') next.effects.push('paid')
  if (event.type === 'succeeded') next.effects.push(...(world.journal.lease?.task.steps ?? []))
  if (event.type === 'compensated') next.effects.push(...event.steps.map(name => `undo ${name}`))
  next.effects.sort()
  next.journal.attempt = Math.min(next.journal.attempt, 1)
  return next
}

function check({ journal, timers, effects }: World): void {
  const state = runState(journal)
  assert.equal(new Set(effects).size, effects.length)
  assert.equal(timers.wait, state === 'waiting')
  if (state === 'waiting') assert.equal(journal.lease?.task.type ?? 'report', 'report')
  if (!isFinished(journal)) {
    assert(timers.wake || timers.wait || state === 'parked')
    return
  }
  for (const step of journal.steps) {
    const hasHappened = effects.includes(step.name) && !(step.kind === 'wait' && step.state === 'omitted')
    assert.equal(effects.includes(`undo ${step.name}`), hasHappened && state === 'compensated')
    if (state === 'completed') assert.equal(step.state === 'done', hasHappened)
  }
}

function explore(
  definition: StepSpec[],
  eventsOf: (world: World) => RunEvent[],
  checkWorld: (world: World) => void,
): Map<string, World> {
  const timers = { wake: false, wait: false, deadline: false }
  const journal = startRun({ args: {}, definition, atMs: 1, withinMs: 1 }, effectsOn(timers))
  const worlds = new Map<string, World>([['', { journal, timers, effects: [] }]])
  for (const world of worlds.values()) {
    checkWorld(world)
    for (const event of eventsOf(world)) {
      const next = after(world, event)
      if (next === undefined) continue
      const { steps, failure, ...others } = next.journal
      const records = steps.map(step => [
        step.state,
        step.isEvaluated,
        step.atMs,
        step.parked,
        step.crashes,
        step.irreversible,
      ])
      worlds.set(JSON.stringify([records, failure !== null, others, next.timers, next.effects]), next)
    }
  }
  return worlds
}

test.each([false, true])(
  '[SG25] an accepted signal is used or compensated once (continue: %s)',
  continuesOnTimeout => {
    const definition: StepSpec[] = [
      { name: 'hold', kind: 'change', undo: 'change', hasCondition: true },
      {
        name: 'paid',
        kind: 'wait',
        undo: 'change',
        signal: 'paid',
        hasDate: true,
        hasCondition: true,
        continuesOnTimeout,
      },
      { name: 'ship', kind: 'change', undo: 'change' },
    ]
    const worlds = explore(definition, world => eventsIn(world, definition), check)
    expect(new Set(Array.from(worlds.values(), world => runState(world.journal))).size).toBe(6)
  },
)

test('[SG21, SG33] a saga that waits through a deployment is never both shipped and refunded', () => {
  const paid: StepSpec = { name: 'paid', kind: 'wait', undo: 'change', signal: 'paid', waitTimeoutMs: 1 }
  const ship: StepSpec = { name: 'ship', kind: 'call' }
  const rated: StepSpec = { name: 'rated', kind: 'wait', signal: 'rated', waitTimeoutMs: 1 }
  const deployed = [paid, { ...ship, irreversible: true }, { ...rated, retired: true }]
  // No operator intervenes, and no worker is lost.
  const eventsOf = (world: World): RunEvent[] => [
    ...eventsIn(world, deployed).filter(({ type }) => !['cancel', 'retry', 'claim'].includes(type)),
    { type: 'cancel', message: '', isAutomatic: true },
    { type: 'claim', owner: 'any', definition: deployed, hasOnFailure: true },
    { type: 'claim', owner: 'any', definition: [], isLastResort: true },
  ]
  const worlds = explore([paid, ship, rated], eventsOf, ({ journal, timers }) => {
    assert(timers.wake || !journal.isReportDeferred)
    assert(journal.hasOnFailure || !isFinished(journal))
  })
  const effects = new Set(Array.from(worlds.values(), world => world.effects.join()))
  expect(effects).toEqual(new Set(['', 'paid', 'paid,ship', 'paid,undo paid']))
})
