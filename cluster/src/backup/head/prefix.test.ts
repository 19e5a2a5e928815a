import { expect, onTestFinished, test, vi } from 'vitest'
import { startS3Server } from '../storage/s3-server.fixture.ts'
import { emptyRecord } from './folder-record.ts'
import { BackupPrefix } from './prefix.ts'

async function requestedHandover() {
  await startS3Server()
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  onTestFinished(() => clock.mockRestore())
  const log = vi.fn()
  const settings = { folder: 's3://backups/app', keep: 1, everyMs: 1_000, momentsMs: 1_000, handover: true }
  const start = async (timeline?: string): Promise<BackupPrefix> => {
    const prefix = new BackupPrefix({ settings, cluster: 'app', record: emptyRecord, save() {}, log })
    onTestFinished(() => prefix.close())
    const data = { hasPeers: false, mayClaim: true, isLeader: true, requests: [], takeover: undefined }
    prefix.data = () => ({ ...data, timeline, isEmpty: timeline === undefined })
    await prefix.step()
    return prefix
  }
  const writer = await start('first')
  const successor = await start()
  expect(successor.claim.awaitsHandover).toBe(true)
  return { clock, log, start, writer, successor }
}

test.each(['drains', 'restores'])(
  '[HD30] a start waits for 15 minutes while an earlier handover %s',
  async phase => {
    const { clock, start, writer, successor } = await requestedHandover()
    if (phase === 'restores') {
      await writer.step()
      await writer.claim.release(true)
    }
    const waiting = (await start()).waitForWriter(() => {
      clock.mockReturnValue(performance.now() + 5 * 60_000)
      void (phase === 'restores' ? successor : writer).step()
      return true
    })
    await expect(waiting).rejects.toThrow('has not completed the handover within 15 minutes')
  },
)

test('[HD15] a successor warns, and then withdraws its request, if the writer never hands over', async () => {
  const { clock, log, writer, successor } = await requestedHandover()
  const waiting = successor.waitForWriter(() => {
    clock.mockReturnValue(performance.now() + 15 * 60_000)
    void writer.step()
    return true
  })
  await expect(waiting).rejects.toThrow('has not completed the handover within 15 minutes')
  expect(log).toHaveBeenCalledWith('warn', expect.stringContaining('waits up to'), {})
  expect(successor.claim.head.successor).toBeUndefined()
})
