/** Replays one of these loops in its own process, whose heap the test limits, and prints how it has ended. */
import { type WorkflowContext, workflow } from './model/definition.ts'
import { newWorkflow } from './model/state.ts'
import { Replay, type Run } from './replay.ts'

type Operations = Record<'done' | 'failed' | 'stop', Promise<unknown>>
const helper = async (operation: Promise<unknown>) => await operation
const ids: unknown[] = []
const bodies: Record<string, (ctx: WorkflowContext, operations: Operations) => unknown> = {
  done: (_, { done }) => done,
  failed: (_, { failed }) => failed,
  helper: (_, { done }) => helper(done),
  fresh: async () => 1,
  thens: () =>
    Array.from({ length: 300_000 }, () => Promise.resolve())
      .map(one => one.then())
      .at(-1),
  joined: (_, { failed }) => Promise.all([helper(failed)]),
  now: ctx => ctx.now(),
  uuid: ctx => ids[ids.push(ctx.uuid()) - 1],
  mapped: (_, { stop }) => Promise.race([stop.then(value => ({ value })), false]),
  poll: (_, { stop }) => Promise.race([stop, false]),
  timeout: (ctx, { done }) => Promise.race([done, ctx.sleep(1)]),
  race: (ctx, { done }) => ctx.race([done, () => ctx.receive('stop')]),
}

const [name = '', count = 'Infinity'] = process.argv.slice(2)
const Flow = workflow({
  type: 'loops',
  async run(ctx) {
    const operations = { done: ctx.sleep(1), failed: ctx.step('fail', () => 1), stop: ctx.receive('stop') }
    await operations.failed.catch(() => undefined)
    for (let calls = 0, max = Number(count); calls < max; calls++) {
      try {
        const result = bodies[name]?.(ctx, operations)
        if (result instanceof Promise) await result
      } catch {}
    }
  },
})
const run = { id: '', args: {}, steps: Flow.specs, workflow: newWorkflow() }
const replay = await Replay.start(Flow, 'a', run as Run, 0)
await replay.deliver({ name: 'sleep#1', kind: 'wait', state: 'done', closedMs: 1 })
const thrown = { name: 'Impossible', message: 'declined' }
await replay.deliver({ name: 'fail#1', kind: 'call', state: 'rejected', thrown, closedMs: 2 })
console.log(replay.problem?.message ?? replay.ending?.type)
