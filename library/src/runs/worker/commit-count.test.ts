/** The requests that a saga costs. */
import type { SessionRequest } from '@synod/actors'
import { afterEach, expect, test, vi } from 'vitest'
import { SessionClient } from '../../data/store/session-client.ts'
import { SimulatedLink } from '../../hosts/simulation/client-link.ts'
import type { Steps } from '../journal/definition.ts'
import { append, type Service, untilAborted, withService } from './sagas.fixture.ts'

const debit = { ...append('debited'), undo: append('refunded') }
const charge = { call: () => 'c1' }
const credit = append('credited')

afterEach(() => void vi.restoreAllMocks())

/** The leader regularly advances the clock of its group with a commit that changes nothing. */
function isClockWrite(request: SessionRequest): boolean {
  return request.type === 'transact' && request.operations.every(({ key }) => key === '/~')
}

/** Runs a saga after another one has warmed up the process. Returns its session requests, and its queries as a client. */
async function requestsOf(service: Service, at: number, key: string, args = {}): Promise<string[]> {
  await service.run('warm-up', { at })
  const sent = vi.spyOn(SessionClient.prototype, 'send')
  const linked = vi.spyOn(SimulatedLink.prototype, 'request')
  expect(await service.run(key, { at, args })).not.toBeInstanceOf(Error)
  await service.sleep(50)
  const requests = sent.mock.calls.map(([build]) => build(0)).filter(request => !isClockWrite(request))
  const queries = linked.mock.calls.flatMap(([request]) =>
    request.type === 'app.forward' && 'question' in request.message ? [request.message.question.type] : [],
  )
  return [
    ...requests.map(request => (request.type === 'read' && request.fast ? 'fast read' : request.type)),
    ...queries.filter(type => type !== 'work'),
  ]
}

const follower = (service: Service): number => (service.leader + 1) % 3

async function deployed(service: Service, steps: Steps): Promise<void> {
  service.deploy(steps)
  await service.until(() => service.leader >= 0)
}

test.each(['a', 'acme/a'])('[SG35, SG36] change, call, change takes a follower two requests (key %s)', key =>
  withService(async service => {
    await deployed(service, { debit, charge, credit })
    expect(await requestsOf(service, follower(service), key)).toEqual(['transact', 'transact'])
    expect(await service.ledger(key)).toEqual(['debited', 'credited'])
    const counted = service.apps.map(app => app.wiring.engine.counters.get('orders')?.completed)
    expect(counted[follower(service)]).toBe(2)
  }),
)

test.each(['a', 'acme/a'])(
  '[SG39] a client also makes two commits, and reads its journal once (key %s)',
  key =>
    withService(async service => {
      await deployed(service, { debit, charge, credit })
      expect(await requestsOf(service, service.connect(), key)).toEqual([
        'fast read', // The key is unused.
        'fast read', // The actor of the debit.
        'transact',
        'fast read', // The actor of the credit.
        'transact',
      ])
    }),
)

test('[SG39] a client does not read its journal between calls', () =>
  withService(async service => {
    await deployed(service, { quote: charge, charge })
    expect(await requestsOf(service, service.connect(), 'a')).toEqual([
      'fast read',
      'transact',
      'transact',
      'transact',
    ])
  }))

test.each<[string, number, Steps, object?]>([
  ['one change', 1, { debit }],
  [
    'limited steps',
    2,
    { debit: { ...debit, concurrency: 1 }, charge, credit: { ...credit, concurrency: 1 } },
  ],
  ['a call with attempts left', 2, { debit, charge: { ...charge, maxAttempts: 2 }, credit }],
  ['a call without attempts left', 3, { debit, charge: { ...charge, maxAttempts: 1 }, credit }],
  ['a large result', 3, { debit, charge: { call: () => 'x'.repeat(20_000) }, credit }],
  ['large arguments', 3, { debit, charge, credit }, { note: 'x'.repeat(20_000) }],
])('[SG35, SG36] a saga with %s commits %i times', (_, commits, steps, args) =>
  withService(async service => {
    await deployed(service, steps)
    expect(await requestsOf(service, follower(service), 'a', args)).toEqual(Array(commits).fill('transact'))
  }),
)

test('[SG39] a client that runs a call learns of its cancellation before it renews its lease', () =>
  withService(async service => {
    const call = vi.fn(untilAborted)
    await deployed(service, { debit, charge: { call } })
    const outcome = service.run('a', { at: service.connect() })
    await service.until(() => call.mock.calls.length > 0)
    await service.command('cancel')
    await service.sleep(1_000)
    expect(call.mock.calls[0]?.[2].signal.aborted).toBe(true)
    expect(await outcome).toMatchObject({ name: 'Undone' })
  }))
