import { expect, test, vi } from 'vitest'
import { job, queue, saga } from '../../index.ts'
import { runLimits } from '../journal/journal.ts'
import { decline, loseResponse, overrideLimits, withCluster } from '../workflows/workflows.fixture.ts'

const Mail = queue({ name: 'mail', concurrency: 1 })
const Digest = job({ type: 'digests', queue: Mail, run: () => 'sent' })

test('[QU14, SG5] a call in doubt that has become a change is parked, and frees its slot', () =>
  withCluster(async cluster => {
    // This is longer than the time after which an idle slot is freed.
    overrideLimits(runLimits, { definitionWaitMs: 8_000 })
    const call = vi.fn(loseResponse)
    cluster.deploy(saga({ type: 'mails', steps: { send: { queue: Mail, call } } }))
    await cluster.start()
    await cluster.until(() => call.mock.calls.length > 0)
    cluster.deploy(saga({ type: 'mails', steps: { send: { change: () => 1 } } }), Digest)
    await cluster.settles('parked')
    expect(await cluster.app.run(Digest, 'a')).toBe('sent')
  }))

test.each(['skipped', 'deployed'])(
  '[QU14, SG5] a compensation without code is parked until it is %s',
  repair =>
    withCluster(async cluster => {
      overrideLimits(runLimits, { definitionWaitMs: 2_000 })
      const undo = vi.fn()
      const send = { queue: Mail, call: () => cluster.app.queues.pause(Mail) }
      const Old = saga({
        type: 'mails',
        steps: { send: { ...send, undo: { call: undo } }, bill: { call: decline } },
      })
      cluster.deploy(Old)
      await cluster.start()
      await cluster.settles('compensating')
      cluster.deploy(saga({ type: 'mails', steps: { bill: { call: decline } } }), Digest)
      await cluster.app.queues.resume(Mail)
      await cluster.settles('parked')
      expect(await cluster.app.run(Digest, 'a')).toBe('sent')
      if (repair === 'skipped') await cluster.app.sagas.skip(Old, 'a')
      else cluster.deploy(Old)
      await cluster.settles('compensated')
      expect(undo).toHaveBeenCalledTimes(repair === 'skipped' ? 0 : 1)
    }),
)
