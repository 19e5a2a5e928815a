import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { trace } from '@opentelemetry/api'
import { mark, registerSdk, request, retriesOf } from '@synod/cluster/client/tracing.fixture.ts'
import { testEdge } from '@synod/cluster/node/gateway.fixture.ts'
import { expect, onTestFinished, test } from 'vitest'
import { SoldOut } from '../../app.fixture.ts'
import { join } from '../../hosts/join/join.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { saga } from '../../runs/journal/definition.ts'
import { Ledger, withService } from '../../runs/worker/sagas.fixture.ts'
import { actor } from '../model/actors/definition.ts'
import { callerOf } from '../model/environment.ts'

const Seat = actor({
  type: 'seats',
  state: () => ({ holds: 0 }),
  timers: { release: () => mark('released') },
  on: {
    hold(seat, by: string) {
      mark(by)
      seat.holds += 1
    },
    releaseSoon: (_seat, _, { timer }) => timer('release', 1),
    sell(_seat, to: string) {
      throw new SoldOut(to)
    },
  },
})
const Mail = saga({ type: 'mails', steps: { send: { call: async () => mark('smtp') } } })
const traced = { actors: [Seat, Ledger], spanAttributes: {} }

test('[OT1, OT3] calls that share a commit run in their own spans, and link to one of them', async () => {
  const sdk = registerSdk()
  await withService(async service => {
    service.deploy(() => undefined)
    await Promise.all(['a', 'b', 'c'].map(by => request(by, () => service.app().get(Seat, 'x').hold(by))))
  }, traced)
  expect(sdk.paths()).toEqual(
    ['a', 'b', 'c'].flatMap(by => [by, `${by} > seats.hold`, `${by} > seats.hold > ${by}`]),
  )
  const calls = sdk.named('seats.hold')
  expect(calls.map(({ links }) => links.map(({ context }) => context))).toEqual([
    [],
    [],
    [calls[1]?.spanContext()],
  ])
})

test('[OT1, OT3] transactions in a batch run in their own spans, and link to one of them', async () => {
  const sdk = registerSdk()
  const names = ['a', 'b', 'c']
  await withService(async service => {
    service.deploy(() => undefined)
    const hold = (by: string) => service.app().transaction(tx => tx.get(Seat, 'x').hold(by))
    await hold('warm')
    await Promise.all(names.map(by => request(by, () => hold(by))))
  }, traced)
  expect([...new Set(sdk.paths())].filter(path => !path.startsWith('transaction'))).toEqual(
    names.flatMap(by => [by, `${by} > transaction`, `${by} > transaction > ${by}`]),
  )
  const [second, third] = sdk.named('transaction').slice(-2)
  expect(third?.links.map(({ context }) => context)).toEqual([second?.spanContext()])
})

test('[OT3] the work of a batch is recorded under a sampled call', () => {
  const opens = ['00', '01', '01'].map(flags =>
    testEdge().begin('', '', `00-${'a'.repeat(32)}-${'b'.repeat(16)}-${flags}`),
  )
  expect(callerOf([undefined, ...opens].map(open => ({ caller: { dueAt: 0, open } }))).open).toBe(opens[1])
})

test('[OT2] a transaction has one span, with an event for each conflict', async () => {
  const sdk = registerSdk()
  let attempts = 0
  await withService(async service => {
    service.deploy(() => undefined)
    await Promise.all(
      service.apps.map(app => app.transaction(tx => tx.get(Ledger, 'x').append(`${attempts++}`))),
    )
  }, traced)
  expect(sdk.paths()).toEqual(Array(3).fill('transaction'))
  expect(attempts).toBeGreaterThan(3)
  expect(sdk.spans.flatMap(retriesOf)).toEqual(Array(attempts - 3).fill('conflict'))
})

test('[OT4, OT5, OT6] a member that joins within a request adds only the work of that request to it', async () => {
  const sdk = registerSdk()
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-spans-'))
  const loggedIn = new Set<unknown>()
  const log = () => loggedIn.add(trace.getActiveSpan())
  await request('POST', async () => {
    const app = await join({
      actors: [Seat],
      runs: [Mail],
      data,
      deadlineMs: 60_000,
      logger: { info: log, warn: log, error: log },
    })
    onTestFinished(() => app.leave().then(() => rmSync(data, { recursive: true })))
    await app.get(Seat, 'x').releaseSoon()
    await app.transaction(tx => tx.run(Mail, 'secret'))
    await expect(app.get(Seat, 'secret').sell('secret')).rejects.toThrow(SoldOut)
  })
  await expect
    .poll(() => [...new Set(sdk.paths())])
    .toEqual([
      'POST',
      'POST > seats.releaseSoon',
      'POST > seats.sell',
      'POST > transaction',
      'POST > transaction > mails.send',
      'POST > transaction > mails.send > smtp',
      'seats timer',
      'seats timer > released',
    ])
  expect([...loggedIn]).toEqual([undefined])
  expect(sdk.named('mails.send')[0]?.links).toHaveLength(1)
  expect(sdk.named('seats.sell')[0]?.attributes).toMatchObject({
    'db.collection.name': 'seats',
    'db.operation.name': 'sell',
    'error.type': 'SoldOut',
  })
  expect(JSON.stringify(sdk.spans.map(span => [span.attributes, span.events, span.status]))).not.toContain(
    'secret',
  )
})

test('[OT9] a seed runs the same with and without an SDK', async () => {
  const Order = saga({ type: 'orders', steps: { draw: { call: async () => [Math.random(), Date.now()] } } })
  const results: unknown[] = []
  const run = () =>
    simulate({ actors: [], runs: [Order], seeds: 1, deadlineMs: 600_000 }, async app =>
      results.push(await app.run(Order, 'a')),
    )
  await run()
  const sdk = registerSdk()
  await request('test', run)
  expect(results[1]).toEqual(results[0])
  expect(sdk.paths()).toEqual(['test'])
})
