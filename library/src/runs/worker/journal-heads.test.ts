import { afterEach, expect, test, vi } from 'vitest'
import { summarize } from '../../data/inspection/summary.ts'
import { rowKey } from '../../data/model/actors/keys.ts'
import type { TreeRow } from '../../data/model/actors/row.ts'
import { decodeRow } from '../../data/model/actors/row-encoding.ts'
import { asJson } from '../../data/model/values/tags.ts'
import { entriesOf } from '../../data/replica/run-entries.ts'
import { decodeJournal, type EncodedJournal } from '../journal/journal-format.ts'
import { append, type Service, withService } from './sagas.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const row = rowKey('orders', 'a')
const changeStreamOf = (service: Service) => service.app().wiring.groups.all[0].changeStream

test.each([
  { size: 'small', args: { note: 'a', at: new Date(5), total: 7n }, field: '$sagaText' },
  { size: 'large', args: { note: '"'.repeat(600_000) }, field: '$saga' },
])('[SG61] a $size journal is stored in $field', ({ args, field }) =>
  withService(async service => {
    service.deploy({ debit: append('debited'), charge: { call: () => new Date(9) } })
    expect(await service.run('a', { args })).toMatchObject({ charge: new Date(9) })
    await service.sleep(100)
    expect(decodeRow(changeStreamOf(service).stored(row)?.row)?.state).toHaveProperty([field])
    expect((await service.status('a', 1))?.args).toEqual(args)
    const stored = { value: changeStreamOf(service).stored(row)?.row, version: 1 }
    const { state } = summarize(
      { type: 'orders', key: 'a' },
      stored,
      service.app().wiring.groups.all[0].now(),
    )
    expect(state).toMatchObject({ $saga: { args: asJson(args) } })
    expect(state).not.toHaveProperty(['$sagaText'])
  }),
)

test('[SG61] each stored head gives the entries that its text would give', () =>
  withService(async service => {
    const call = vi.fn(() => Promise.reject(new Error('declined')))
    service.deploy({
      debit: { ...append('debited'), undo: append('refunded') },
      charge: { call, maxAttempts: 2, undo: { call: () => undefined } },
    })
    const rows: TreeRow[] = []
    changeStreamOf(service).follow({
      changed: ({ changes }) =>
        rows.push(...changes.filter(one => one.row === row).map(one => one.kept as TreeRow)),
      ended: () => undefined,
    })
    void service.run('a', { delayMs: 500 })
    await service.reaches('parked')
    expect(
      new Set(rows.map(({ state }) => (state as unknown as EncodedJournal).$sagaHead.state)).size,
    ).toBeGreaterThan(2)
    for (const stored of rows) {
      const tree = { ...stored, state: { $saga: decodeJournal(decodeRow(stored).state as object) } as never }
      expect(entriesOf(row, stored)?.positions).toEqual(entriesOf(row, tree)?.positions)
    }
  }))

test('[SG61] only the worker of a saga parses its journal', () =>
  withService(async service => {
    service.deploy({ debit: append('debited'), charge: { call: () => 1 }, credit: append('credited') })
    await service.run('warm')
    const parse = vi.spyOn(JSON, 'parse')
    await service.run('a')
    await service.sleep(100)
    // Three replicas apply two commits, and would alone parse it six times.
    expect(parse.mock.calls.filter(([text]) => text.includes('"steps"')).length).toBeLessThanOrEqual(4)
  }))
