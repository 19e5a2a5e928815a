import { once } from 'node:events'
import { createServer } from 'node:net'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { expect, onTestFinished, test } from 'vitest'
import { reservePorts } from './ports.ts'

test('a block is reserved once, although none of its nodes listens', async () => {
  const base = await freeBasePort()
  const results = await Promise.allSettled([1, 2, 3].map(() => reservePorts(`${base - 3}-${base + 12}`)))
  const reserved = results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
  for (const { lock } of reserved) lock.close()
  expect(reserved).toMatchObject([{ base }])
})

test("a block with another program's port is passed over", async () => {
  const base = await freeBasePort()
  const other = createServer().listen(base + 2, '127.0.0.1')
  onTestFinished(() => void other.close())
  await once(other, 'listening')
  await expect(reservePorts(`${base}-${base + 9}`)).rejects.toThrow('no 10 consecutive ports')
})

test.each(['', '8000', '9000-8000', '0-100', '65530-70000'])('the range "%s" is rejected', async range => {
  await expect(reservePorts(range)).rejects.toThrow('set it to a range of ports')
})
