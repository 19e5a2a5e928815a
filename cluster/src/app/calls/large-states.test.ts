import { expect, test, vi } from 'vitest'
import { actor } from '../actors/definition.ts'
import { play } from '../app.fixture.ts'

vi.mock(import('../../node/fullness/heap-limit.ts'), async original => ({
  ...(await original()),
  oldLimitBytes: () => 8 << 20,
}))

test('[CQ5] few large actors are in use at once, and small ones do not wait for them', async () => {
  let started = ''
  const File = actor({
    type: 'files',
    state: () => ({ text: '' }),
    on: {
      append(file, { text }: { text: string }) {
        started += text
        file.text += text
      },
    },
  })
  await play([File], async ({ apps: [app] }) => {
    for (const key of 'abcd') await app.get(File, key).append({ text: 'x'.repeat(60_000) })
    started = ''
    await Promise.all([...'abcde'].map(key => app.get(File, key).append({ text: key })))
    expect(started).toBe('abecd')
  })
})
