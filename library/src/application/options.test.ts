/** Every public function that takes options rejects a misspelt name, and a value that it cannot apply. */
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
  feed,
  Impossible,
  job,
  join,
  queue,
  RetryAfter,
  range,
  saga,
  simulate,
  Undone,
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
  'filter is { owner: … } (an object): use a function': app =>
    app.list(Log, '', { filter: { owner: 'ann' } as never }),
  "offset is '2' (a string)": app => app.list(Log, '', { offset: '2' as never }),
  "until is 'x' (a string): it is not a cursor": app => app.find(Log, 'size', range({}), { until: 'x' }),
  'did you mean { state: schema }?': () => actor({ ...blank, schema: z.object({}) as never }),
  'migrations[2] needs lists of fields': () => actor({ ...blank, migrations: { 2: call as never } }),
  'migrations needs steps': () => actor({ ...blank, migrations: call as never }),
  'remove alwaysStore: false': () => actor({ type: 'a', state: () => ({}), alwaysStore: false }),
  'the result of queue()': () => withStep({ call, queue: { name: 'files', concurrency: 1 } }),
  'retention is 5 (a number): use { completedMs, failedMs }': () =>
    saga({ type: 'a', steps: { send: { call } }, retention: 5 as never }),
  'the schema of state must be a Standard Schema': () =>
    actor({ ...blank, schema: { state: call as never } }),
  "counters is 'true' (a string): use true or false": app => app.list(Log, '', { counters: 'true' as never }),
  "watch: snapshot is 'false'": app => app.watch(Log, '', { snapshot: 'false' as never }).next(),
  'logs: the prefix is undefined': app => app.list(Log, undefined as never),
  'logs: the prefix is { limit: … } (an object)': app => app.list(Log, { limit: 1 } as never),
  'logs: the prefix is 7 (a number)': app => app.query(db => db.list(Log, 7 as never)),
  'watch: the second argument is undefined': app => app.watch(Log, undefined as never).next(),
  'join: backup is null': () => join({ ...unusable, backup: null as never }),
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

const Flow = workflow({ type: 'flows', run: async () => 1 })
const paging = 'limit after'
const listing = `${paging} until offset reverse counters allowIncomplete filter maxExamined`
const retrying = 'timeoutMs maxAttempts backoff concurrency'
const runType = 'onFailure retention exclusiveAttempts'
const hosting = 'actors runs worker drainMs leaseMs deadlineMs logger'

/** The options of each function, and a call with them. */
const optionsOf: readonly (readonly [string, Use])[] = [
  [`${listing} maxAgeMs`, (given, app) => app.list(Log, '', given)],
  [listing, (given, app) => app.query(db => db.find(Log, 'size', 1, given))],
  [listing, (given, app) => app.transaction(tx => tx.list(Log, '', given))],
  [`${paging} reverse`, (given, app) => app.entries(Log, 'a', 'lines', given)],
  ['snapshot signal counters allowIncomplete', (given, app) => app.watch(Log, '', given).next()],
  ['name', (given, app) => app.transaction(async () => {}, given)],
  ['actors runs onProgress timeoutMs signal', (given, app) => app.check(given)],
  ['actors force actorsPerSecond timeoutMs', (given, app) => app.migrate(given)],
  ['cancelSagas', (given, app) => app.erase('acme/', given)],
  ['cron timeZone missed', (given, app) => app.get(Log, 'a').arm({ cron: '@daily', ...given })],
  ['at', (given, app) => app.get(Log, 'a').arm(given)],
  [`${retrying} when retired irreversible queue queueKey priority`, given => withStep({ call, ...given })],
  [`${retrying} byKey`, given => withStep({ call, undo: { call, ...given } })],
  ['initialMs factor maxMs', backoff => withStep({ call, backoff })],
  ['timeoutMs onTimeout at', given => withStep({ wait: 'paid', ...given })],
  [`${retrying} ${runType} args run queue queueKey`, given => job({ type: 'a', run: call, ...given })],
  [
    `${runType} args version signals emits queues`,
    given => workflow({ type: 'a', run: async () => 1, ...given }),
  ],
  ['concurrency rate perKey', given => queue({ name: 'a', ...given })],
  ['of run timeoutMs', given => feed({ name: 'a', of: Log, run: call, ...given })],
  ['key delayMs at withinMs priority dedupe debounce maxWaitMs', (given, app) => app.start(Mail, {}, given)],
  [`${paging} type state since until`, (given, app) => app.sagas.list(given)],
  [paging, (given, app) => app.sagas.history(Flow, 'a', given)],
  [paging, (given, app) => app.schedules.list(given)],
  ['force', (given, app) => app.sagas.cancel(Mail, 'a', 'why', given)],
  ['from', (given, app) => app.sagas.restart(Mail, 'a', given)],
  ['after signal', (given, app) => app.stream(Flow, 'a', given).next()],
  ['cron timeZone overlap name', (given, app) => app.schedules.set(Mail, { cron: '@daily', ...given })],
  ['phases type', (given, app) => app.queues.purge('mail', given)],
  [
    `${hosting} data members server begin restore at replicas idempotency onFatal`,
    given => join({ ...unusable, ...given }),
  ],
  ['everyMs keep momentsMs handover', given => join({ ...unusable, backup: { folder: 'unused', ...given } })],
  [`${hosting} shared`, given => connect({ urls: ['http://127.0.0.1:1'], token: 't', actors: [], ...given })],
  ['forGood', leaveUnopened],
]

test('[AP110] an error names the option, its value and its type', () =>
  simulate({ actors: [Log], runs: [Mail, Flow], faults: false }, async app => {
    for (const [names, use] of optionsOf)
      for (const name of names.split(' '))
        await expect
          .soft((async () => use({ [name]: 10n }, app))(), `${name} in ${use}`)
          .rejects.toThrow(new RegExp(`\\b${name}\\b.* is 10 \\(a bigint\\): `))
  }))

test('[AP110] an error does not show a secret', async () => {
  const hidden = 1234567890123456
  const urls = ['http://127.0.0.1:1']
  const attempts = [
    ...['secret', 'acceptedSecret', 'identity', 'tls'].map(
      name => () => join({ ...unusable, [name]: hidden }),
    ),
    () => join({ ...unusable, server: { key: String(hidden) } as never }),
    () => connect({ urls, actors: [], token: `${hidden}\n` }),
    () => connect({ urls, actors: [], token: 't', key: hidden as never }),
    () => connectClient(urls, String(hidden) as never),
  ]
  for (const attempt of attempts) {
    const error: unknown = await (async () => attempt())().catch(thrown => thrown)
    expect(String(error)).toMatch(/^TypeError: .*(a string|a number|an object)/)
    expect(String(error)).not.toContain(hidden)
  }
})

test('[AP110] after: null selects the first page everywhere', () =>
  simulate({ actors: [Log], runs: [Flow], faults: false }, async app => {
    await app.get(Log, 'a').arm(60_000 as never)
    await app.run(Flow, 'a')
    await app.schedules.set(Flow, { cron: '@yearly' })
    const pages = (after: null | undefined) =>
      Promise.all([
        app.list(Log, '', { after }),
        app.find(Log, 'size', range({}), { after }),
        app.query(db => db.find(Log, 'size', 0, { after })),
        app.entries(Log, 'a', 'lines', { after }),
        app.sagas.list({ after }),
        app.sagas.history(Flow, 'a', { after }),
        app.schedules.list({ after }),
      ])
    const expected = await pages(undefined)
    expect(expected.slice(0, 3).map(page => Object(page).length)).toEqual([1, 1, 1])
    expect(await pages(null)).toEqual(expected)
  }))

test('[AP110] maxAttempts: Infinity is unlimited in a job, a step and an undo', () => {
  const unlimited = { maxAttempts: Number.POSITIVE_INFINITY, backoff: { initialMs: 1.5, factor: 1 } }
  const succeeded: string[] = []
  const flaky = (name: string, { attempt }: { readonly attempt: number }): void => {
    // A job has 20 attempts by default.
    if (attempt < (name === 'job' ? 21 : 3)) throw new Error('not yet')
    succeeded.push(name)
  }
  const fail = (): never => {
    throw new Impossible('no')
  }
  const Job = job({ type: 'jobs', ...unlimited, run: (_: object, context) => flaky('job', context) })
  const Saga = saga({
    type: 'sagas',
    steps: {
      first: {
        ...unlimited,
        call: (_: object, _key, context) => flaky('saga', context),
        undo: { ...unlimited, call: (_: object, _key, context) => flaky('saga undo', context) },
      },
      second: { call: fail },
    },
  })
  const Workflow = workflow({
    type: 'workflows',
    async run(ctx) {
      await ctx.step('first', context => flaky('workflow', context), {
        ...unlimited,
        undo: (_, context) => flaky('workflow undo', context),
        undoOptions: unlimited,
      })
      await ctx.step('second', fail)
    },
  })
  // Members of earlier releases read a missing limit as unlimited, and JSON would turn Infinity into null.
  expect(JSON.stringify([Job.specs, Saga.specs])).not.toContain('Attempts')
  return simulate({ actors: [Log], runs: [Job, Saga, Workflow], faults: false }, async app => {
    await app.run(Job, 'a')
    await expect(app.run(Saga, 'a')).rejects.toThrow(Undone)
    await expect(app.run(Workflow, 'a')).rejects.toThrow(Undone)
    while ((await app.sagas.list({ state: 'compensating' })).runs.length > 0) await app.read(Log, 'a')
    expect(succeeded.sort()).toEqual(['job', 'saga', 'saga undo', 'workflow', 'workflow undo'])
  })
})

test.each(['Singapore', 'CET', '+01:00', 'BST', 'Europe/Nowhere'])(
  '[WT14] timers and aggregate agree on the time zone %s',
  timeZone => {
    const Visit = actor({ type: 'visits', state: () => ({ at: new Date(0) }), index: { at: 'at' } })
    return simulate({ actors: [Log, Visit], faults: false }, async app => {
      const outcomes = await Promise.allSettled([
        app.get(Log, 'a').arm({ cron: '@daily', timeZone }),
        app.aggregate(Visit, 'at', range({}), { by: [{ field: 'at', unit: 'day', timeZone }] }),
      ])
      const expected = /BST|Nowhere/.test(timeZone) ? 'rejected' : 'fulfilled'
      expect(outcomes.map(({ status }) => status)).toEqual([expected, expected])
    })
  },
)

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
