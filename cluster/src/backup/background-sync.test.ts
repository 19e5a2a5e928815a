import { open } from 'node:fs/promises'
import { devNull } from 'node:os'
import { expect, onTestFinished, test, vi } from 'vitest'
import { BackgroundSync, syncFile } from './background-sync.ts'

function started() {
  const syncs: PromiseWithResolvers<void>[] = []
  const background = new BackgroundSync(() => {
    const sync = Promise.withResolvers<void>()
    syncs.push(sync)
    return sync.promise
  }, 10)
  for (let count = 0; count < 10; count++) background.add(4)
  return { syncs, background }
}

test('[BU50] one sync runs at a time, and the final one starts after it', async () => {
  const { syncs, background } = started()
  const finished = background.finish()
  expect(syncs).toHaveLength(1)
  syncs[0]?.resolve()
  await expect.poll(() => syncs).toHaveLength(2)
  syncs[1]?.reject(new Error('the final sync'))
  await expect(finished).rejects.toThrow('the final sync')
})

test('[BU50] the error of a background sync fails the file', async () => {
  const { syncs, background } = started()
  syncs[0]?.reject(new Error('EIO'))
  await expect(background.finish()).rejects.toThrow('EIO')
  expect(() => background.add(1)).toThrow('EIO')
})

test('[BU50] a failed sync names its file, and keeps its code', async () => {
  const handle = await open(devNull)
  await handle.close()
  const sync = vi.spyOn(Object.getPrototypeOf(handle), 'sync')
  onTestFinished(() => sync.mockRestore())
  sync.mockRejectedValue(Object.assign(new Error('EIO: i/o error, fsync'), { code: 'EIO' }))
  await expect(syncFile(devNull)).rejects.toMatchObject({
    code: 'EIO',
    message: `EIO: i/o error, fsync '${devNull}'`,
  })
})
