import { afterEach, expect, test, vi } from 'vitest'
import { job, queue } from '../../index.ts'
import { withCluster } from '../workflows/workflows.fixture.ts'
import { chunkType } from './model/chunks.ts'

afterEach(() => void vi.restoreAllMocks())

test('[JB72] a client gets the result of a job whose chunk is missing from the first replica that it watches', () =>
  withCluster(
    async cluster => {
      const Mails = job({
        type: 'mails',
        queue: queue({ name: 'mail', concurrency: 1 }),
        run: () => cluster.sleep(500).then(() => 'sent'),
      })
      cluster.deploy(Mails)
      const client = cluster.connect({ worker: false })
      const { subscriptions } = client.wiring
      const watch = subscriptions.watch.bind(subscriptions)
      let staleSnapshots = 0
      vi.spyOn(subscriptions, 'watch').mockImplementation(async function* (
        ...input: Parameters<typeof watch>
      ) {
        if (input[0].type === chunkType) {
          staleSnapshots += 1
          yield { actors: [{ state: {} }] }
        }
        yield* watch(...input)
      } as never)
      const [handle] = await client.startMany(Mails, [{}, {}])
      expect(await Promise.race([handle?.result(), cluster.sleep(30_000)])).toBe('sent')
      expect(staleSnapshots).toBe(1)
    },
    { leaseMs: 10_000 },
  ))
