/** Compares the transitions of the short form with those of the journal actor, and reads corrupt rows as a replica does. */
import { runInNewContext } from 'node:vm'
import type { Json } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { markOf } from '../../data/idempotency/model/periods.ts'
import { defaultPeriodsMs, type RecordSettings } from '../../data/idempotency/model/records.ts'
import type { Actor } from '../../data/model/actors/definition.ts'
import { Draft, type Method } from '../../data/model/actors/draft.ts'
import { type Row, type TreeRow, treeIn } from '../../data/model/actors/row.ts'
import { decodeRow } from '../../data/model/actors/row-encoding.ts'
import type { ClusterTime } from '../../data/model/environment.ts'
import { withNext } from '../../data/model/values/pages.ts'
import { valuesEqual } from '../../data/model/values/value.ts'
import { entriesOf } from '../../data/replica/run-entries.ts'
import { job } from '../jobs/model/definition.ts'
import { queue } from '../queues/model/definition.ts'
import { checkedStart } from '../worker/start-request.ts'
import { type Saga, saga } from './definition.ts'
import { shortRowAfter } from './effects.ts'
import type { Claim, Start } from './events.ts'
import { journalActor, type StartRequest } from './journal-actor.ts'
import { currentJournalIn, decodeJournal, type StoredJournal } from './journal-format.ts'
import { headOf } from './journal-head.ts'
import { callSucceeded } from './results.ts'
import {
  newShortJournal,
  onClaim,
  onCompleted,
  onDue,
  onStart,
  type ShortEffects,
  type ShortJournal,
  shortHeadOf,
  shortJournalIn,
  stages,
  withResult,
} from './short-journal.ts'

type Random = Simulation['random']

const type = 'mails'
const epochMs = 1_800_000_000_000
const Mail = queue({ name: 'mail', concurrency: 2 })
const Plain = job({ type, run: () => undefined }) as Saga
const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`
const values = [
  undefined,
  null,
  0,
  -1.5,
  '',
  'two\nlines\r\n\u2028',
  'lone \ud800 surrogate',
  'é😀',
  new Date(5),
  -(2n ** 70n),
  [1, undefined, { at: new Date(9), missing: undefined }],
  { $date: 'no date', isTagged: true, 'line\nbreak': 1 },
  withNext([{ id: 1 }], 'next\npage'),
  { pages: [withNext([], 'a'), withNext([7n], 'b')] },
  'x'.repeat(2_500),
]

/** `pick` cannot return undefined. */
const valueFrom = (random: Random): unknown => values[random.integer(0, values.length - 1)]
const randomOf = (seed: number): Random => new Simulation({ seed, nodes: ['n1'] }).random.fork('jobs')

/** One job in both forms, with a common clock. */
class Twins {
  short: TreeRow | undefined
  full: Row | undefined
  nowMs = 1_000
  /** The short row after each step. */
  readonly rows: TreeRow[] = []
  readonly #now = (): ClusterTime => ({
    earliestMs: this.nowMs + 0.25,
    latestMs: this.nowMs + 2.5,
    wallMs: epochMs + this.nowMs + 0.5,
    steadyOffsetMs: 40,
  })
  readonly #settings: RecordSettings = {
    retentionMs: defaultPeriodsMs.generatedKey,
    hasDefaultRetention: true,
    requireCapacity() {},
    nowMs: () => this.nowMs,
    wallMs: () => epochMs + this.nowMs,
    now: this.#now,
    order: wallMs => 1_000 * wallMs,
  }
  readonly #actor = journalActor(type, this.#settings) as unknown as Actor
  #revision = 0

  get job(): ShortJournal {
    return shortJournalIn(treeIn(this.short)) as ShortJournal
  }

  get journal(): StoredJournal {
    return decodeJournal(treeIn(decodeRow(this.full))) as StoredJournal
  }

  /** Without a method, the full journal only fires its timers. */
  step(change: (out: ShortEffects) => ShortJournal, method?: Method): void {
    this.short = shortRowAfter(this.short, this.#now(), this.#settings, change)
    const stored = { row: this.full, version: this.rows.length }
    const draft = new Draft(this.#actor, 'a', stored, { now: this.#now }).fireTimers()
    if (method !== undefined) draft.run(method)
    this.full = Reflect.get(draft.operations()[0] as object, 'value')
    this.rows.push(this.short)
    this.#compare()
  }

  #compare(): void {
    const { state: shortState, ...shortTimers } = this.short as TreeRow
    const { state: fullState, ...fullTimers } = decodeRow(this.full) as TreeRow
    const expanded = decodeJournal(shortState as object) as StoredJournal
    const expected = { ...this.journal, revision: expanded.revision, progressMs: expanded.progressMs }
    expect(expanded).toEqual(expected)
    // `toEqual` ignores the cursors of pages.
    const payloadOf = ({ args, steps }: StoredJournal): Json => [args, steps[0]?.result ?? null]
    expect(valuesEqual(payloadOf(expanded), payloadOf(expected))).toBe(true)
    expect(expanded.revision).toBeGreaterThan(this.#revision)
    this.#revision = expanded.revision
    expect(shortTimers).toEqual(fullTimers)
    expect(markOf(shortState as object)).toEqual(markOf(fullState as object))
    expect(shortHeadOf(type, this.job)).toEqual(headOf(type, expected))
  }
}

/** Takes a job with random options as far as its journal stays short. */
function play(random: Random): Twins {
  const maybe = <Value>(...choices: Value[]): Value | undefined =>
    random.chance(0.5) ? random.pick(choices) : undefined
  const [hasQueue, queueKey] = [random.chance(0.5), maybe('', 'tenant\na')]
  const runType = job({
    type,
    queue: hasQueue ? Mail : undefined,
    queueKey: hasQueue && queueKey !== undefined ? () => queueKey : undefined,
    maxAttempts: maybe(1, 3),
    timeoutMs: maybe(5_000),
    backoff: maybe({ initialMs: 10, maxMs: 20 }),
    retention: maybe<object>({ completedMs: 5_000 }, { failedMs: 9_000 }),
    exclusiveAttempts: maybe(true, false),
    onFailure: maybe(() => undefined),
    run: () => undefined,
  }) as Saga
  const wait = maybe<{ delayMs?: number; at?: Date }>(
    { delayMs: 0 },
    { delayMs: 0.5 },
    { delayMs: 700 },
    { at: new Date(5) },
    { at: new Date(epochMs + 1_700) },
  )
  const options = { ...wait, withinMs: maybe(60_000) }
  const claim: Claim = {
    type: 'claim',
    owner: 'worker.1',
    definition: runType.specs,
    hasOnFailure: runType.onFailure !== undefined,
    leaseMs: maybe(1_000, 30_000),
  }
  const request: StartRequest = {
    ...checkedStart(runType, 'a', { value: valueFrom(random) }, options, maybe(-100, -1, 0, 7, 100)),
    id: 'run-1',
    hasGeneratedKey: maybe(true, false),
    place: hasQueue ? maybe((wallMs: number) => 1_000 * wallMs - 17) : undefined,
    trace: maybe({ traceparent }, { traceparent, tracestate: 'a=b', depth: 2 }),
    claim: hasQueue || wait ? undefined : maybe(claim),
  }
  const twins = new Twins()
  const started = newShortJournal(runType, request, request.trace) as ShortJournal
  twins.step(out => onStart(started, request, out), { name: 'start', args: request })
  if (wait !== undefined) {
    twins.nowMs += random.integer(710, 900)
    twins.step(out => onDue(twins.job, out))
  }
  if (hasQueue && !started.isGrantable) return twins
  const { id } = request
  const { owner, leaseMs } = claim
  twins.nowMs += random.integer(0, 500)
  if (request.claim === undefined) {
    twins.step(
      out => onClaim(twins.job, claim, out),
      hasQueue
        ? { name: 'admit', args: { queuedAt: twins.job.order, claim: { owner, leaseMs } } }
        : { name: 'apply', args: { id, events: [claim] } },
    )
  }
  twins.nowMs += random.integer(0, 400)
  const result = valueFrom(random)
  const succeeded = { ...callSucceeded(runType, twins.journal, 'run', result), owner, attempt: 1 }
  twins.step(out => onCompleted(withResult(twins.job, result) as ShortJournal, out), {
    name: 'apply',
    args: { id, events: [succeeded] },
  })
  return twins
}

test.each([1, 2, 3])(
  '[JB81, JB82] each short transition leaves the journal, the timers and the head of the full one (seed %i)',
  seed => {
    const random = randomOf(seed)
    const reached = new Set<string | undefined>()
    for (let count = 0; count < 400; count++)
      for (const row of play(random).rows) reached.add(shortJournalIn(treeIn(row))?.stage)
    expect(reached).toEqual(new Set(Object.values(stages)))
  },
)

test.each<[string, Partial<Start>]>([
  ['large arguments', { args: { text: 'x'.repeat(6 << 10) } }],
  ['a parent', { parent: {} as never }],
  ['a predecessor', { predecessor: 'b' }],
  ['maxWaitMs', { maxWaitMs: 0 }],
  ['a reason to park', { parkReason: 'the key was used' }],
  ['the steps of a saga', { definition: saga({ type, steps: { run: { call() {} } } }).specs }],
])('[JB80] a run with %s does not start in the short form', (_, fields) => {
  const start = checkedStart(Plain, 'a', { text: 'x'.repeat(6_000) })
  expect(newShortJournal(Plain, start)).toBeDefined()
  expect(newShortJournal(Plain, { ...start, ...fields })).toBeUndefined()
})

test('[JB80] a result needs the full form if it cannot be stored, or exceeds 6 KiB with the arguments', () => {
  const started = newShortJournal(
    Plain,
    checkedStart(Plain, 'a', { text: 'x'.repeat(3_000) }),
  ) as ShortJournal
  const results = ['x'.repeat(3_000), 'x'.repeat(3_200), '\n'.repeat(2_000), () => 1, new Map()]
  expect(results.filter(result => withResult(started, result) !== undefined)).toEqual([results[0]])
})

const junk = [
  ...['', '\n', '\n\n', '-1', '1.5', 'NaN', '9'.repeat(400), 'x', '\ud800', 'constructor', '__proto__'],
  ...['null', '[]', '{}', '{', '"', '7', '{"step":null}', '{"step":{}}', '{"step":{"name":1,"queue":7}}'],
  ...['{"step":{"name":"run","kind":"wait"}}', '{"step":{"name":"run","kind":"workflow"},"retention":7}'],
  ...['{"delayMs":"x","atMs":{}}', '{"signals":7}', '{"definition":[]}', '{"definition":[null]}'],
  ...['{"parent":null}', '{"isTagged":true,"value":{"$bigint":"x"},"pageCursors":[7]}', '{"trace":7}'],
  ...Object.values(stages),
]

function corrupt(text: string, random: Random): string {
  const at = random.integer(0, text.length)
  const fields = text.split('\n')
  const field = random.integer(0, fields.length - 1)
  return random.pick([
    () => text.slice(0, at),
    () => text.slice(at),
    () => text.slice(0, at) + random.pick(junk) + text.slice(at + random.integer(0, 2)),
    () => fields.toSpliced(field, 1).join('\n'),
    () => fields.with(field, random.pick(fields)).join('\n'),
    () => fields.with(field, random.pick(junk)).join('\n'),
    () => fields.with(field, random.pick(junk)).join('\n'),
  ])()
}

/** Reads the text as a replica does, and returns how far that got. */
function read(row: TreeRow, $sagaJob: unknown): string {
  const stored = { ...row, state: { $sagaJob } as Record<string, Json> }
  const [short, journal] = [shortJournalIn(stored.state), decodeJournal(stored.state)]
  currentJournalIn(stored, head => head.ready)
  entriesOf(`a/${type}`, stored)
  return short === undefined ? 'rejected' : journal === undefined ? 'indexed' : 'expanded'
}

/** The timeout of a test cannot interrupt an endless loop. */
function withDeadline<Result>(run: () => Result): Result {
  return runInNewContext('run()', { run }, { timeout: 600_000 })
}

test.each([1, 2])('[JB81, AP37] a replica can read and index a corrupt short journal (seed %i)', seed => {
  const random = randomOf(seed)
  const outcomes = new Set<string>()
  let text = ''
  const readCorrupt = (row: TreeRow): void => {
    for (let count = 0; count < 100; count++) {
      text = (row.state as { $sagaJob: string }).$sagaJob
      do text = corrupt(text, random)
      while (random.chance(0.3))
      outcomes.add(read(row, text))
    }
  }
  for (const row of Array.from({ length: 50 }, () => play(random).rows).flat()) {
    try {
      withDeadline(() => readCorrupt(row))
    } catch (cause) {
      throw new Error(`cannot read ${JSON.stringify(text)}`, { cause })
    }
  }
  expect(outcomes).toEqual(new Set(['rejected', 'indexed', 'expanded']))
})

test.each([[null], [7], [[]], [{}], [''], ['r']])(
  '[JB81, AP37] a row with %j in place of a short journal has no run',
  value => expect(withDeadline(() => read({ state: {} }, value))).toBe('rejected'),
)
