import { expect, test, vi } from 'vitest'
import { ActiveWriter } from './active-writer.ts'

test.each([
  ['hold', undefined],
  ['wait', 'another process has claimed s3://backups'],
])(
  'a shutdown reports a displacement only if there was one before its release (%s)',
  async (state, reason) => {
    const claim = { state, role: 'current', head: {}, record: {}, save() {} }
    const release = vi.fn(async (): Promise<string | undefined> => {
      claim.state = 'wait'
      return writer.fenceReason
    })
    const prefix = { url: 's3://backups', claim, release, options: { settings: {}, log() {} }, data() {} }
    const scheduler = () => ({ flush: async () => true, status: () => ({}) })
    const ports = { scheduler, lastSlots: async () => ({}), hasQuorumKeyspaces: () => false }
    const writer = new ActiveWriter(prefix as never, ports as never)
    await writer.stop()
    expect(release).toHaveResolvedWith(reason)
  },
)
