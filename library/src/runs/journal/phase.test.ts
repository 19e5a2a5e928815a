import { expect, test } from 'vitest'
import { job } from '../jobs/model/definition.ts'
import { queue } from '../queues/model/definition.ts'
import { hang } from '../worker/sagas.fixture.ts'
import { workflow } from '../workflows/model/definition.ts'
import { decline, loseResponse, withCluster } from '../workflows/workflows.fixture.ts'
import { saga } from './definition.ts'

const Single = queue({ name: 'single', concurrency: 1 })
const backoff = { initialMs: 60_000, maxMs: 60_000 }
const behaviours = { hang, decline, loseResponse, finish: (): void => undefined }
const run = ({ does }: { does: keyof typeof behaviours }): unknown => behaviours[does]()
const Job = job({ type: 'jobs', backoff, run })
const Queued = job({ type: 'queued', queue: Single, run })
const Order = saga({
  type: 'orders',
  steps: {
    charge: { call: () => 1, undo: { call: run } },
    ship: { call: decline },
  },
})
const Flow = workflow({
  type: 'flows',
  async run(ctx, { does }: { does: 'receive' | 'enqueue' | 'retry' | 'child' }) {
    if (does === 'receive') await ctx.receive('go')
    if (does === 'enqueue') await ctx.step('a', () => 1, { queue: Single })
    if (does === 'retry') await ctx.step('a', loseResponse, { backoff })
    if (does === 'child') await ctx.child('a', Job, { does: 'hang' })
  },
})

test('[SG70] the status and the list show the phase of each run', () =>
  withCluster(async cluster => {
    cluster.deploy(Job, Queued, Order, Flow)
    const { app } = cluster
    const later = { delayMs: 60_000 }
    const cancelled = await app.start(Job, { does: 'finish' }, later)
    await cancelled.cancel()
    await app.start(Job, { does: 'hang' }, { debounce: 'a' })
    await cluster.sleep(200)
    const runs = [
      ['delayed', await app.start(Job, { does: 'finish' }, { debounce: 'a' })],
      ['cancelled', cancelled],
      ['running', await app.start(Queued, { does: 'hang' })],
      ['queued', await app.start(Queued, { does: 'finish' })],
      ['delayed', await app.start(Queued, { does: 'finish' }, later)],
      ['delayed', await app.start(Job, { does: 'finish' }, { at: new Date('2100-01-01') })],
      ['retrying', await app.start(Job, { does: 'loseResponse' })],
      ['failed', await app.start(Job, { does: 'decline' })],
      ['completed', await app.start(Job, { does: 'finish' })],
      ['compensating', await app.start(Order, { does: 'loseResponse' })],
      ['parked', await app.start(Order, { does: 'decline' })],
      ['delayed', await app.start(Flow, { does: 'receive' }, later)],
      ['waiting', await app.start(Flow, { does: 'receive' })],
      ['waiting', await app.start(Flow, { does: 'child' })],
      ['queued', await app.start(Flow, { does: 'enqueue' })],
      ['retrying', await app.start(Flow, { does: 'retry' })],
    ] as const
    await cluster.sleep(600)
    const phases = runs.map(([phase]) => phase)
    expect(await Promise.all(runs.map(async ([, run]) => (await run.status())?.phase))).toEqual(phases)
    const listed = (await app.sagas.list()).runs
    expect(runs.map(([, run]) => listed.find(({ key }) => key === run.key)?.phase)).toEqual(phases)
  }))
