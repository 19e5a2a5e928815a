/** Journals and `once` records as releases before 0.8.0 have stored them. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { KeyErased } from '../data/erasure/model/errors.ts'
import { WorkOffers } from '../data/groups/work-offers.ts'
import { onceType } from '../data/idempotency/model/once.ts'
import { actor } from '../data/model/actors/definition.ts'
import { NewerState } from '../data/model/actors/row.ts'
import { type Step, saga } from '../runs/journal/definition.ts'
import { decodeJournal, type StoredJournal } from '../runs/journal/journal-format.ts'
import { noEffects, startRun } from '../runs/journal/transitions.ts'
import { append, type Service, withService } from '../runs/worker/sagas.fixture.ts'
import type { FlatJournal } from './flat-journal.ts'

const gate: Step = { call: () => undefined }
const [debit, credit, fee] = [append('debit'), append('credit'), append('fee')]

const flat = (fields: Partial<FlatJournal>): FlatJournal => ({
  args: {},
  done: [],
  next: '',
  isLate: false,
  isIdle: true,
  isAsked: true,
  reason: null,
  undo: [],
  trouble: null,
  ...fields,
})

function started(steps: Record<string, Step>): StoredJournal {
  const { specs } = saga({ type: 'orders', steps: steps as never })
  return { ...startRun({ args: {}, definition: specs }, noEffects), id: 'stored', revision: 1 }
}

/** Stores a row whose wake timer is about to fire. */
function store(
  service: Service,
  state: object,
  { type = 'orders', key = 'a', version = 1 } = {},
): Promise<void> {
  const Row = actor({
    type: 'rows',
    version,
    state: (): object => ({}),
    timers: { silence() {} },
    on: {
      write(row, _, { timer }): void {
        if (type !== onceType) timer('silence', 100)
        Object.assign(row, state)
      },
    },
  })
  return service
    .app()
    .transaction(tx => tx.get({ ...Row, type, isInternal: true } as typeof Row, key).write())
}

test('[SG17] a journal of 0.2.0 runs each remaining step once, even if the steps were reordered', () =>
  withService(async service => {
    service.deploy({ credit, gate, debit })
    await store(service, flat({ done: [{ step: 'debit' }], next: 'gate' }))
    await service.run()
    expect(await service.ledger()).toEqual(['credit'])
  }))

test('[SG28] a journal of 0.2.0 honours conditions, and gets no waits', () =>
  withService(async service => {
    service.deploy({ debit, paid: { wait: 'paid' }, gate, fee: { ...fee, when: () => false }, credit })
    await store(service, flat({ done: [{ step: 'debit' }], next: 'gate' }))
    expect(await service.run()).toEqual({})
    expect(await service.ledger()).toEqual(['credit'])
  }))

test.each([
  ['is current', flat({ next: 'gate' }), ['debit', 'credit']],
  ['0.2.0 has overtaken', flat({ done: [{ step: 'gate' }, { step: 'debit' }], next: 'credit' }), ['credit']],
])('[SG17] a flat journal with a `$saga` that %s repeats no step, and keeps its ID', (_, fields, ledger) =>
  withService(async service => {
    service.deploy({ gate, debit, credit })
    await store(service, { ...fields, $saga: { ...started({ gate, debit, credit }), args: null } })
    await service.run()
    expect(await service.ledger()).toEqual(ledger)
    expect((await service.app().wiring.journals.read({ type: 'orders', key: 'a' }))?.id).toBe('stored')
  }),
)

test('[SG17] flat journals and `once` records keep their results until they are erased', () =>
  withService(async service => {
    service.deploy({ gate })
    await store(service, flat({ done: [{ step: 'gate', result: 1 }] }), { key: 'acme/1' })
    await store(service, flat({ done: [{ step: '', result: 2 }] }), { type: onceType, key: 'acme/2' })
    expect(await service.run('acme/1')).toEqual({ gate: 1 })
    expect(await service.app().once('acme/2', async () => 3)).toBe(2)
    expect(await service.app().erase('acme/')).toEqual({ rows: 2 })
    expect(await service.run('acme/1')).toBeInstanceOf(KeyErased)
  }))

test.each([undefined, { atMs: 5 }])(
  '[SG17, JB20] a start date replaces the stored `notBefore` %o',
  notBefore => {
    const $saga = { ...started({ gate }), startAtMs: 9, notBefore }
    expect(decodeJournal({ $saga })?.notBefore).toEqual({ atMs: 9 })
  },
)

test.each([2, 3, 4])('[SG53] a journal of form %i continues, and is written without one', version =>
  withService(async service => {
    service.deploy({ debit })
    await store(service, { $saga: started({ debit }) }, { version })
    await service.reaches('completed')
    const { row, group } = service.app().wiring.journals.locate({ type: 'orders', key: 'a' })
    expect(group.changeStream.stored(row)?.row).not.toHaveProperty('form')
    expect(await service.ledger()).toEqual(['debit'])
  }),
)

test('[SG53] a journal of a later form is rejected', () =>
  withService(async service => {
    service.deploy({ debit })
    await store(service, { $saga: started({ debit }) }, { version: 5 })
    expect(await service.run()).toBeInstanceOf(NewerState)
    expect(await service.ledger()).toEqual([])
  }))

test('[SG53] a poll reports the journal version that a leader of 0.8.0 requires', () =>
  withService(async service => {
    const poll = vi.spyOn(WorkOffers.prototype, 'poll')
    onTestFinished(() => poll.mockRestore())
    service.deploy({ debit })
    service.connect()
    const pull = () => poll.mock.calls.find(([{ lanes }]) => lanes !== undefined)?.[0]
    await service.until(pull)
    expect(pull()?.journalVersion).toBe(4)
  }))
