import { expect, onTestFinished, test, vi } from 'vitest'
import { Store } from '../../data/store/store.ts'
import { job } from '../../index.ts'
import { range, withCluster } from '../workflows/workflows.fixture.ts'

test('expired runs are deleted in bulk, and a key that was reused meanwhile stays', () =>
  withCluster(async cluster => {
    const Job = job({ type: 'mails', retention: { completedMs: 1_000 }, run() {} })
    cluster.deploy(Job)
    const { commitAlone } = Store.prototype
    const sizes: number[] = []
    const spy = vi.spyOn(Store.prototype, 'commitAlone').mockImplementation(async function (
      this: Store,
      operations,
      ...rest
    ) {
      const deleted = operations.filter(({ op, key }) => op === 'delete' && key.endsWith('/mails'))
      if (deleted.length > 0 && sizes.push(deleted.length) === 1) {
        await cluster.app.start(Job, {}, { key: 'k0', delayMs: 60_000 })
        await cluster.app.wiring.journals.apply({ type: 'mails', key: 'k1' }, { id: '', events: [] })
      }
      return commitAlone.call(this, operations, ...rest)
    })
    onTestFinished(() => spy.mockRestore())
    await cluster.app.startMany(
      Job,
      range(20).map(n => ({ key: `k${n}` })),
    )
    await cluster.sleep(2_000)
    expect(cluster.logs).toEqual([])
    expect(sizes[0]).toBe(20)
    expect((await cluster.app.sagas.list()).runs).toMatchObject([{ key: 'k0' }])
  }))
