import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { WorkflowContext } from './model/definition.ts'
import { newWorkflow } from './model/state.ts'
import { Replay, type Run } from './replay.ts'
import { flow } from './workflows.fixture.ts'

type Task = () => Promise<unknown>
type Wrapper = (ctx: WorkflowContext, inner: Task) => Promise<unknown>
type Use = (ctx: WorkflowContext, promise: Promise<unknown>) => Promise<unknown>

const signal = 'yes'
const identity = (value: unknown) => value
const step = (ctx: WorkflowContext) => ctx.step('work', () => undefined)
const idle = async (ctx: WorkflowContext) => await ctx.receive('never')

/** Each resolves to the result of `inner`, if it resolves. */
const wrappers = {
  returned: async (_, inner) => inner(),
  awaited: async (_, inner) => await inner(),
  returnedAfterStep: async (ctx, inner) => {
    await step(ctx)
    return inner()
  },
  returnedAfterConstant: async (_, inner) => {
    await undefined
    return inner()
  },
  betweenSteps: async (ctx, inner) => {
    await step(ctx)
    const value = await inner()
    await step(ctx)
    return value
  },
  beforeConstant: async (_, inner) => await await inner(),
  beforeSleep: async (ctx, inner) => {
    const value = await inner()
    await ctx.sleep(45)
    return value
  },
  awaitedLater: async (ctx, inner) => {
    const promise = inner()
    await ctx.sleep(15)
    return await promise
  },
  afterIgnoredStep: async (ctx, inner) => {
    step(ctx).catch(identity)
    return await inner()
  },
  besideIdleHelper: async (ctx, inner) => {
    void idle(ctx)
    return await inner()
  },
  caught: (_, inner) => inner().catch(identity),
  mapped: (_, inner) => inner().then(identity),
  finalized: (_, inner) => inner().finally(Math.random),
  inCallback: (ctx, inner) => step(ctx).then(inner),
  stepInCallback: (ctx, inner) => inner().then(value => step(ctx).then(() => value)),
  joined: (ctx, inner) => Promise.all([inner(), ctx.sleep(25), 1]).then(([value]) => value),
  winning: (ctx, inner) => Promise.race([idle(ctx), inner()]),
  constructed: (_, inner) => new Promise((resolve, reject) => void inner().then(resolve, reject)),
} satisfies Record<string, Wrapper>

const unsubscribing = ['awaitedLater', 'afterIgnoredStep', 'besideIdleHelper']

const races = {
  race: (ctx, promise) => Promise.race([promise, ctx.sleep(10)]),
  any: (ctx, promise) => Promise.any([ctx.sleep(10), promise]),
  raceInHelper: async (ctx, promise) => Promise.race([promise, ctx.sleep(10)]),
  raceOfCallback: (ctx, promise) => Promise.race([promise.then(identity), ctx.sleep(10)]),
  raceOfHelper: (ctx, promise) => Promise.race([(async () => await promise)(), ctx.sleep(10)]),
} satisfies Record<string, Use>

const keyOf = <Table extends object>(table: Table) =>
  fc.constantFrom(...(Object.keys(table) as (keyof Table)[]))
const shapes = fc.array(keyOf(wrappers), { maxLength: 4 })

const programs = fc.record({
  /** The code around the whole function. */
  outer: fc.array(keyOf(wrappers), { maxLength: 1 }),
  raced: shapes,
  /** Another task, which the function awaits after the races. */
  sibling: shapes,
  order: fc.constantFrom(['raced'], ['raced', 'sibling'], ['sibling', 'raced']),
  isForSibling: fc.boolean(),
  startsWithPause: fc.boolean(),
  races: fc.array(keyOf(races), { maxLength: 2 }),
  isAwaitedAgain: fc.boolean(),
  ending: fc.constantFrom('receive', 'helper', 'continueAs'),
})
type Program = typeof programs extends fc.Arbitrary<infer Value> ? Value : never

/** The function records whether its signal has arrived for a loser, and has reached no other code since. */
function compile(program: Program, facts: { isLoser: boolean; isLost: boolean; isOver: boolean }) {
  return flow(ctx => {
    const wrap = (shape: Program['raced'], task: Task): Task =>
      shape.reduce<Task>((inner, name) => () => wrappers[name](ctx, inner), task)
    const receiver = program.isForSibling && program.order.length > 1 ? 'sibling' : 'raced'
    const body = async () => {
      const tasks: Record<string, Promise<unknown>> = {}
      for (const name of program.order)
        tasks[name] = wrap(program[name], () => ctx.receive(name === receiver ? 'event' : 'never'))()
      const raced = tasks.raced as Promise<unknown>
      if (program.startsWithPause) await ctx.sleep(10)
      for (const name of program.races) {
        facts.isLoser = false
        if ((await races[name](ctx, raced)) === signal) facts.isLost = false
        else facts.isLoser = receiver === 'raced'
        await ctx.sleep(10)
      }
      if (receiver === 'sibling' || program.isAwaitedAgain) {
        facts.isLoser = false
        await tasks[receiver]
        facts.isLost = false
      }
      if (program.ending === 'continueAs') return ctx.continueAs({})
      const last = () => ctx.receive('event', { timeoutMs: 100 })
      await wrap(program.ending === 'helper' ? ['awaited'] : [], last)()
      facts.isOver = true
      return undefined
    }
    return wrap(program.outer, body)()
  })
}

/** Plays the part of `Batch`. A step takes 3 ms. The signal is sent after `position` entries. */
async function play(program: Program, position: number) {
  const facts = { isLoser: false, isLost: false, isTaken: false, isOver: false }
  const Flow = compile(program, facts)
  // [WF28] Without a race, the function may return before its tasks have started their steps.
  const workflow = newWorkflow()
  if (program.races.length === 0) workflow.confirmed = ['unawaited work']
  const run = { id: '', args: {}, steps: Flow.specs, workflow } as Run
  const replay = await Replay.start(Flow, 'a', run, 0)
  for (let closedMs = 0; ; ) {
    expect(replay.problem).toBeUndefined()
    const lost = [...replay.lostSignals.values()]
    if (lost.some(one => one.isInCallback)) return { ...facts, outcome: 'stopped' }
    if (lost.some(one => replay.needsSignal(one))) return { ...facts, outcome: 'parked' }
    if (replay.ending !== undefined) return { ...facts, outcome: 'ended' }
    const [next] = [...replay.pending.values()]
      .map(one => ({
        ...one,
        dueMs: one.requestedMs + (one.kind === 'wait' ? (one.delayMs ?? Infinity) : 3),
      }))
      .filter(({ dueMs }) => dueMs < Infinity)
      .sort((a, b) => a.dueMs - b.dueMs)
    const taker = [...replay.receives.values()].find(({ accepts }) => accepts?.includes('event'))
    if (taker && !facts.isTaken && !facts.isOver && (replay.position >= position || next === undefined)) {
      facts.isTaken = true
      facts.isLost = facts.isLoser && taker.delayMs === undefined
      const { name, kind, accepts } = taker
      await replay.deliver({
        name,
        kind,
        accepts,
        state: 'done',
        received: 'event',
        result: signal,
        closedMs,
      })
    } else {
      if (next === undefined) throw new Error('the function is stuck')
      closedMs = next.dueMs
      const accepts = next.kind === 'wait' ? next.accepts : undefined
      await replay.deliver({ name: next.name, kind: next.kind, accepts, state: 'done', closedMs })
    }
  }
}

/** Whether the function awaits while a promise has no subscriber yet. The hooks may then not show whose `await` that is. */
function isAmbiguous({ outer, raced, sibling, order, startsWithPause }: Program): boolean {
  const names: string[] = [...outer, ...raced, ...(order.length > 1 ? sibling : [])]
  const isLeftAlone = startsWithPause || order.length > 1
  return names.some(name => unsubscribing.includes(name) || (name.startsWith('returned') && isLeftAlone))
}

test('[WF26] a random function parks if it needs a signal that only losers have seen, and otherwise ends', async () => {
  const outcomes = new Set<string>()
  for (const program of fc.sample(programs, { unbiased: true }))
    for (let position = 0, isTaken = true; isTaken && position < 12; position++) {
      const { isLost, outcome, ...facts } = await play(program, position)
      isTaken = facts.isTaken
      outcomes.add(outcome)
      const hasRace = program.races.length > 0 || JSON.stringify(program).includes('winning')
      // A callback is stopped when its signal arrives, before the function could await it again.
      const isAllowed = outcome === 'ended' ? !isLost : isLost || (hasRace && isAmbiguous(program))
      expect(isAllowed, `${outcome} with a signal at ${position}: ${JSON.stringify(program)}`).toBe(true)
    }
  expect([...outcomes]).toEqual(expect.arrayContaining(['ended', 'parked']))
})
