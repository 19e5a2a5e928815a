import { expect, test, vi } from 'vitest'
import { play } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'

vi.mock(import('@synod/cluster/node/capacity/heap-limit.ts'), async original => ({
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

test('[CQ6] few transactions hold large actors at once, and all finish, also after errors and conflicts', () => {
  const File = actor({
    type: 'files',
    state: () => ({ text: '' }),
    on: {
      append(file, text: string) {
        file.text += text
        return file.text.length
      },
    },
  })
  return play([File], async ({ apps: [app], environment }) => {
    const keys = [...'abcdefghijkl']
    for (const key of keys) await app.get(File, key).append('x'.repeat(100_000))
    const holders = new Set<string>()
    let peak = 0
    const results = keys.map(key =>
      app
        .transaction(async tx => {
          await tx.get(File, key).append('1')
          peak = Math.max(peak, holders.add(key).size)
          await environment.sleep(10)
          await Promise.all(['a', 'b'].map(other => tx.get(File, other).append('2')))
          if (key > 'f') throw new Error('declined')
        })
        .catch(String)
        .finally(() => holders.delete(key)),
    )
    expect(await Promise.all(results)).toEqual(keys.map(key => (key > 'f' ? 'Error: declined' : undefined)))
    expect(peak).toBeLessThanOrEqual(5)
    expect(await app.get(File, 'a').append('')).toBe(100_007)
  })
})

test('[CQ5] a stale read of a large actor does not wait for calls and reads that lack a quorum', () => {
  const File = actor({
    type: 'files',
    state: () => ({ text: '' }),
    on: { set: (file, text: string) => void Object.assign(file, { text }) },
  })
  return play([File], async ({ apps: [, , app], sim, environment }) => {
    await app.get(File, 'a').set('x'.repeat(100_000))
    await app.read(File, 'a', { maxAgeMs: 0 })
    sim.partition(sim.nodes.slice(0, 2), sim.nodes.slice(2))
    const blocked = [app.get(File, 'a').set(''), app.read(File, 'a')].map(call => call.catch(String))
    await environment.sleep(100)
    const stale = app.read(File, 'a', { maxAgeMs: 60_000 }).then(({ state }) => state.text.length)
    expect(await Promise.race([stale, ...blocked])).toBe(100_000)
  })
})
