import { expect, test } from 'vitest'
import { BackgroundSync } from './background-sync.ts'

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
