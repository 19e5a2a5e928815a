import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { environment } from '../../application/releasable-timers.ts'
import { actor, type Transaction, Unavailable } from '../../index.ts'
import {
  type Cluster,
  flow,
  overrideLimits,
  range,
  withCluster,
} from '../../runs/workflows/workflows.fixture.ts'
import { Pace, sliceLimits, TimeSlicer } from '../budget/time-slices.ts'
import { asStep } from './nested-calls.ts'

const Meter = actor({
  type: 'meters',
  alwaysStore: true,
  state: () => ({ total: 0 }),
  index: { total: meter => meter.total },
  on: { add: meter => ++meter.total, read: meter => meter.total },
})
const Flow = flow(async () => undefined)
/** A loop that is never paused reaches this number, and fails its test instead of blocking it. */
const maxCalls = 60_000

const withoutIo = ({ wiring }: Application) => wiring.calls.run('cached', '', async () => 0)

function play(program: (cluster: Cluster) => Promise<void>, deadlineMs = 1_000) {
  return withCluster(
    cluster => {
      cluster.deploy(Flow)
      return program(cluster)
    },
    { actors: [Meter], deadlineMs },
  )
}

/** Repeats a call, whatever its outcome. */
function spin(call: () => Promise<unknown>, isOver = () => false) {
  const loop = { calls: 0, ended: Promise.resolve() }
  loop.ended = (async () => {
    while (!isOver() && ++loop.calls < maxCalls) await call().catch(() => undefined)
  })()
  return loop
}

test('[CY1] a loop lets the real event loop run', async () => {
  const pace = new Pace(new TimeSlicer(environment, { share: 1 }))
  let hasFired = false
  setTimeout(() => {
    hasFired = true
  })
  for (let calls = 0; !hasFired && calls < 1e8; calls++) await pace.pause()
  expect(hasFired).toBe(true)
})

test('[CY1] a short function overtakes endless ones, and none of them starves', () =>
  play(async cluster => {
    const slicer = cluster.app.wiring.pacer.functions
    const paces = range(20).map(() => new Pace(slicer))
    const loops = paces.map(pace => spin(async () => pace.pause()))
    await cluster.sleep(200)
    const [short, startMs, before] = [new Pace(slicer), cluster.nowMs(), loops.map(({ calls }) => calls)]
    for (let calls = 0; calls < 500; calls++) await short.pause()
    // One round of all loops takes 40 ms.
    expect(cluster.nowMs() - startMs).toBeLessThan(15)
    await cluster.sleep(100)
    expect(loops.filter(({ calls }, at) => calls === before[at])).toEqual([])
    for (const pace of paces) pace.close(0)
  }))

test.each<[string, (tx: Transaction, app: Application) => Promise<unknown>]>([
  ['a method', tx => tx.get(Meter, 'a').add()],
  ['an invalid take', tx => tx.take(Meter, 'unknown' as never, 0 as never)],
  ['an invalid start', tx => tx.start(Flow, {}, { key: '' })],
  ['an invalid signal', tx => tx.signal(Flow, '', 'go')],
  ['a call on the application', (_, app) => app.read(Meter, 'a')],
])('[CY1, CY2] a transaction that repeats %s fails at its deadline, and then stops', (_, call) =>
  play(async ({ app, sleep }) => {
    overrideLimits(sliceLimits, { simulatedCallMs: 2 })
    let loop = { calls: maxCalls, ended: Promise.resolve() }
    const outcome = app.once('key', tx => {
      loop = spin(() => call(tx, app))
      return loop.ended
    })
    await expect(outcome).rejects.toThrow(Unavailable)
    overrideLimits(sliceLimits, { simulatedCallMs: 0.01 })
    await sleep(400)
    const { calls } = loop
    await sleep(400)
    expect([loop.calls, calls < maxCalls, await app.get(Meter, 'a').read()]).toEqual([calls, true, 0])
  }),
)

test('[CY1] a body that loops in a contended batch does not hold up the others', () =>
  play(async ({ app, nowMs }) => {
    overrideLimits(sliceLimits, { simulatedCallMs: 1 })
    const add = (tx: Transaction) => tx.get(Meter, 'a').add()
    await app.transaction(add)
    const startMs = nowMs()
    const first = app.transaction(add)
    const endless = app.transaction(async tx => {
      if ((await add(tx)) > 2) for (let calls = 0; calls < maxCalls; calls++) await add(tx)
    })
    endless.catch(() => undefined)
    await Promise.all([first, ...range(5).map(() => app.transaction(add))])
    expect(nowMs() - startMs).toBeLessThan(500)
    await expect(endless).rejects.toThrow(Unavailable)
    expect(await app.get(Meter, 'a').read()).toBe(7)
  }))

test('[CY3] a long body commits beside a steady writer of its row', () =>
  play(async ({ app, sleep }) => {
    overrideLimits(sliceLimits, { simulatedCallMs: 2 })
    let writes = 0
    let isOver = false
    const writer = spin(
      () =>
        sleep(100).then(() =>
          app
            .get(Meter, 'a')
            .add()
            .then(() => writes++),
        ),
      () => isOver,
    )
    await app.transaction(async tx => {
      for (let calls = 0; calls < 1_000; calls++) await tx.get(Meter, 'a').add()
    })
    isOver = true
    await writer.ended
    expect(writes).toBeGreaterThan(10)
    expect(await app.get(Meter, 'a').read()).toBe(1_000 + writes)
  }, 10_000))

test.each<[string, (app: Application) => Promise<unknown>, boolean]>([
  ['a call without I/O', withoutIo, false],
  ['an invalid count', app => app.count(Meter, 'no slash'), false],
  ['an invalid startMany', app => app.startMany(Flow, 0 as never), false],
  ['an invalid erasure', app => app.erase(''), false],
  ['an invalid command', app => app.sagas.cancel(Flow, 'a', '', { unknown: 1 } as never), false],
  ['an invalid list', app => app.list(Meter, 'no slash'), false],
  ['a call after leave', app => app.get(Meter, 'a').add(), true],
  ['a subscription after leave', app => app.watch(Meter, 'a').next(), true],
])('[CY1] time advances during a loop of %s', (_, call, hasLeft) =>
  play(async ({ app, nowMs }) => {
    await app.get(Meter, 'a').add()
    if (hasLeft) await app.wiring.end()
    const startMs = nowMs()
    const loop = spin(
      () => call(app),
      () => nowMs() > startMs + 10,
    )
    await loop.ended
    expect(loop.calls).toBeLessThan(maxCalls)
  }),
)

test('[CY4] loops of failing calls and of aborted steps are slowed down, and others are not', () =>
  play(async ({ app, sleep }) => {
    overrideLimits(sliceLimits, { simulatedCallMs: 2, slicesBeforeRest: 5 })
    await app.get(Meter, 'a').add()
    let isOver = false
    const read = () => withoutIo(app)
    const loops = [
      asStep({ abortReason: undefined }, () => spin(read, () => isOver)),
      asStep({ abortReason: new Error('it timed out') }, () => spin(read, () => isOver)),
      spin(
        () => app.list(Meter, 'no slash'),
        () => isOver,
      ),
    ]
    await sleep(1_000)
    isOver = true
    expect(loops.map(({ calls }) => calls > 100)).toEqual([true, false, false])
  }))
