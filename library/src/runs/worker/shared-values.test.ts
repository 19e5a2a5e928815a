import { afterEach, expect, test, vi } from 'vitest'
import { Draft } from '../../data/model/actors/draft.ts'
import { book, decline, flow, flows, withCluster } from '../workflows/workflows.fixture.ts'
import { append, withService } from './sagas.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

/** A smaller journal is stored as a text, which shares nothing (SG61). */
const note = 'x'.repeat(5_000)

function freeze<Value>(value: Value): Value {
  if (typeof value === 'object' && value !== null) Object.values(Object.freeze(value)).forEach(freeze)
  return value
}

/** Makes each change in place throw. Returns the number of calls so far whose result shares the stored arguments. */
function freezeJournals(): () => number {
  const { run } = Draft.prototype
  let shared = 0
  vi.spyOn(Draft.prototype, 'run').mockImplementation(function (this: Draft, method, span) {
    if (!this.actor.sharesValues) return run.call(this, method, span)
    freeze(method.args)
    const stored = freeze(this.row)?.state as { $saga?: { args: unknown } } | undefined
    const result = freeze(run.call(this, method, span)) as { journal?: { args: unknown } } | undefined
    if (result?.journal !== undefined && result.journal.args === stored?.$saga?.args) shared += 1
    return result
  })
  return () => shared
}

test('[SG60] a saga fails, is compensated and restarts without a change to a shared value', () =>
  withService(async service => {
    const sharedCount = freezeJournals()
    const call = vi.fn((input: { items: string[] }) => input.items.push('b'))
    call.mockImplementationOnce(decline as never)
    service.deploy({
      debit: { ...append('debited'), undo: append('refunded') },
      charge: { call: call as never },
    })
    expect(await service.run('a', { args: { items: ['a'], note } })).toMatchObject({ name: 'Undone' })
    await service.sleep(1_000)
    await service.app().sagas.restart({ type: 'orders' }, 'a')
    await service.reaches('completed')
    expect(await service.ledger()).toEqual(['debited', 'refunded', 'debited'])
    expect((await service.status())?.args).toEqual({ items: ['a'], note })
    expect(sharedCount()).toBeGreaterThan(0)
  }))

test('[SG60] a workflow sleeps, fails and unwinds without a change to a shared value', () =>
  withCluster(async cluster => {
    const sharedCount = freezeJournals()
    cluster.deploy(
      flow(async (ctx, { items }: { items: string[] }) => {
        items.push(...(await ctx.step('list', () => ['b'])))
        await Promise.all([book(ctx, items.join()), ctx.sleep(2_000)])
        await ctx.step('charge', decline)
      }),
    )
    await cluster.start('a', { items: ['a'], note })
    expect(await cluster.settles('compensated')).toMatchObject({ ...flows, args: { items: ['a'] } })
    expect(await cluster.ledger()).toEqual(['a,b', '-a,b'])
    expect(sharedCount()).toBeGreaterThan(0)
  }))
