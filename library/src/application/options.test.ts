/** Every public function that takes options rejects a misspelt one. */
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { connect as connectClient } from '@synod/cluster/client'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { z } from 'zod'
import {
  type Application,
  actor,
  collection,
  connect,
  counter,
  job,
  join,
  RetryAfter,
  range,
  saga,
  simulate,
  unique,
  workflow,
} from '../index.ts'

const Log = actor({
  type: 'logs',
  state: () => ({ size: 0, lines: collection() }),
  index: { size: log => log.size },
  timers: { rotate() {} },
  on: { arm: (_log, due: object, { timer }) => timer('rotate', due as never) },
})
const call = (): number => 1
const Mail = saga({ type: 'mails', steps: { send: { call } } })
const withStep = (step: object) => saga({ type: 'steps', steps: { step: step as never } })
const blank = { type: 'blank', state: () => ({}), on: {} }
// The names are checked first, so these need no cluster.
const unusable = { actors: [], data: import.meta.filename }

type Use = (typo: object, app: Application) => unknown

/** The misspelt name, the intended one, and a call with it. */
const uses: Record<string, readonly [string, string, Use]> = {
  actor: ['indexes', 'index', typo => actor({ ...blank, ...typo })],
  schema: ['arg', 'args', schema => actor({ ...blank, schema })],
  'schema.args': [
    'ad',
    'add',
    () => actor({ ...blank, on: { add() {} }, schema: { args: { ad: z.any() } } } as never),
  ],
  counter: ['maxx', 'max', typo => counter(0, typo)],
  saga: ['onFailur', 'onFailure', typo => saga({ type: 'typos', steps: { send: { call } }, ...typo })],
  step: ['compensate', 'undo', typo => withStep({ call, ...typo })],
  undo: ['maxAttemps', 'maxAttempts', typo => withStep({ call, undo: { call, ...typo } })],
  backoff: ['initial', 'initialMs', backoff => withStep({ call, backoff })],
  wait: ['timeout', 'timeoutMs', typo => withStep({ wait: 'paid', ...typo })],
  join: ['backups', 'backup', typo => join({ ...unusable, ...typo })],
  backup: ['every', 'everyMs', typo => join({ ...unusable, backup: { folder: 'unused', ...typo } })],
  idempotency: ['retention', 'retentionMs', idempotency => join({ ...unusable, idempotency })],
  leave: ['forgood', 'forGood', leaveUnopened],
  connect: ['workers', 'worker', typo => connect({ urls: [], token: '', actors: [], ...typo })],
  client: ['deadline', 'deadlineMs', openClient],
  simulate: ['fault', 'faults', typo => simulate({ actors: [], seeds: 0, ...typo }, async () => {})],
  run: ['delay', 'delayMs', (typo, app) => app.run(Mail, 'a', {}, typo)],
  'tx.run': ['within', 'withinMs', (typo, app) => app.transaction(tx => tx.run(Mail, 'b', {}, typo))],
  reschedule: [
    'steps',
    'step',
    (typo, app) => app.transaction(tx => tx.reschedule(Mail, 'a', { at: new Date(), ...typo })),
  ],
  take: ['validated', 'validate', (typo, app) => app.transaction(tx => tx.take(Log, 'size', 1, typo))],
  read: ['maxAge', 'maxAgeMs', (typo, app) => app.read(Log, 'a', typo)],
  list: ['limt', 'limit', (typo, app) => app.list(Log, '', typo)],
  find: ['limits', 'limit', (typo, app) => app.find(Log, 'size', 1, typo)],
  range: ['gteq', 'gte', (typo, app) => app.find(Log, 'size', range(typo))],
  entries: ['reversed', 'reverse', (typo, app) => app.entries(Log, 'a', 'lines', typo)],
  watch: ['signl', 'signal', (typo, app) => app.watch(Log, '', typo).next()],
  erase: ['cancelSaga', 'cancelSagas', (typo, app) => app.erase('acme/', typo)],
  cron: [
    'timezone',
    'timeZone',
    (typo, app) => app.get(Log, 'a').arm({ cron: '0 0 * * *', timeZone: 'UTC', ...typo }),
  ],
}

const server = createServer(socket => socket.destroy())
beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'))
afterAll(() => void server.close())

function openClient(options: object): void {
  connectClient([`http://127.0.0.1:${(server.address() as AddressInfo).port}`], options).close()
}

async function leaveUnopened(options: object): Promise<void> {
  vi.stubEnv('NEXT_PHASE', 'phase-production-build')
  const app = await join(unusable).finally(vi.unstubAllEnvs)
  await app.leave(options)
}

test('[AP110] each function throws for an unknown option, and names the intended one', () =>
  simulate({ actors: [Log], runs: [Mail], faults: false }, async app => {
    for (const [subject, [typo, intended, use]] of Object.entries(uses)) {
      const attempt = async () => void (await use({ [typo]: 1 }, app))
      const error: unknown = await attempt().catch(thrown => thrown)
      const report = error instanceof TypeError ? error.message : ''
      expect
        .soft(report.split(/\W+/), `${subject}: ${report}`)
        .toEqual(expect.arrayContaining([typo, intended]))
    }
  }))

const withSurplus = (target: object, name: string, ...args: unknown[]): unknown =>
  Reflect.apply(Reflect.get(target, name), target, [...args, { filter: call }])

const unusableValues: Record<string, (app: Application) => unknown> = {
  'must be a function': app => app.list(Log, '', { filter: { owner: 'ann' } as never }),
  "the offset of a list is '2'": app => app.list(Log, '', { offset: '2' as never }),
  'is not a cursor': app => app.find(Log, 'size', range({}), { until: 'x' }),
  'did you mean { state: schema }?': () => actor({ ...blank, schema: z.object({}) as never }),
  'migrations[2] needs lists of fields': () => actor({ ...blank, migrations: { 2: call as never } }),
  'migrations needs steps': () => actor({ ...blank, migrations: call as never }),
  'remove alwaysStore: false': () => actor({ type: 'a', state: () => ({}), alwaysStore: false }),
  'the result of queue()': () => withStep({ call, queue: { name: 'files', concurrency: 1 } }),
  'retention: use { completedMs, failedMs }': () =>
    saga({ type: 'a', steps: { send: { call } }, retention: 5 as never }),
  'the schema of state must be a Standard Schema': () =>
    actor({ ...blank, schema: { state: call as never } }),
  'counters must be true or false': app => app.list(Log, '', { counters: 'true' as never }),
  'watch: the option snapshot': app => app.watch(Log, '', { snapshot: 'false' as never }).next(),
  'RetryAfter has no option pause': () => new RetryAfter(5, { pause: true } as never),
  'comes before its options': app => app.sagas.cancel(Mail, 'a', { force: true } as never),
  'count takes no options': app => withSurplus(app, 'count', Log, 'size', 1),
  'startMany, whose entries': app => withSurplus(app, 'startMany', Mail, [{}]),
  'drain takes no options': app => withSurplus(app.queues, 'drain', 'mail'),
  'result takes no options': app => withSurplus(app.handle(Mail, 'a'), 'result'),
  'logs.arm takes no options': app => withSurplus(app.get(Log, 'a'), 'arm', 5),
  'unique takes no options': () => withSurplus({ unique }, 'unique', 'size'),
  'collection takes no argument': () => (collection as (entries: unknown) => unknown)([1]),
}

test('[AP110] a value that cannot be applied is rejected', () =>
  simulate({ actors: [Log], faults: false }, async app => {
    for (const [message, use] of Object.entries(unusableValues))
      await expect.soft((async () => use(app))()).rejects.toThrow(message)
  }))

test('[AP110] the result of a run can be the function of a step', () => {
  const Answer = job({ type: 'answers', run: () => 7 })
  let result: () => Promise<number>
  const Wait = workflow({ type: 'waits', run: ctx => ctx.step('wait', result, { maxAttempts: 1 }) })
  return simulate({ actors: [], runs: [Answer, Wait], faults: false }, async app => {
    result = (await app.start(Answer, {})).result
    expect(await (await app.start(Wait, {})).result()).toBe(7)
  })
})

test('[AP110] a method can be passed to map', () =>
  simulate({ actors: [Log], faults: false }, async app => {
    expect(await Promise.all([1_000, 2_000].map(app.get(Log, 'a').arm as never))).toHaveLength(2)
  }))
