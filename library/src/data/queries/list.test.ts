import { describe, expect, test, vi } from 'vitest'
import { next, play, Shelf } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'
import { Store } from '../store/store.ts'

const Sheet = actor({
  type: 'sheets',
  state: () => ({ isFull: false }),
  on: {
    fill(sheet) {
      sheet.isFull = true
    },
  },
})

describe('a list', () => {
  const keysOf = (listed: readonly { readonly key: string }[]) => listed.map(({ key }) => key)

  test('[AP33] has what another process has just changed, and nothing else', () =>
    play([Shelf], async ({ apps }) => {
      const [one, other, third] = apps
      expect(await one.list(Shelf, '')).toEqual([])
      for (const [at, app] of apps.entries()) {
        await app.get(Shelf, `a/${at}`).take({ by: 'x' })
        for (const asked of apps) expect(await asked.list(Shelf, 'a/')).toHaveLength(at + 1)
      }
      await one.get(Shelf, 'ab').take({ by: 'x' })
      await one.get(Shelf, 'a/1').putBack()
      expect(await other.list(Shelf, 'a/')).toEqual([
        { key: 'a/0', state: { left: 2, sold: ['x'] } },
        { key: 'a/2', state: { left: 2, sold: ['x'] } },
      ])
      expect(keysOf(await third.list(Shelf, ''))).toEqual(['a/0', 'a/2', 'ab'])
    }))

  test('[AP33] of more than a page has each actor once, also with a limit', () =>
    play([Shelf, Sheet], async ({ apps: [app] }) => {
      const all = Array.from({ length: 550 }, (_, at) => `a/${1_000 + at}`)
      await Promise.all(
        all.flatMap(key => [app.get(Shelf, key).take({ by: 'x' }), app.get(Sheet, key).fill()]),
      )
      expect(keysOf(await app.list(Shelf, 'a/'))).toEqual(all)
      expect(keysOf(await app.list(Shelf, ''))).toEqual(all)
      expect(keysOf(await app.list(Shelf, 'a/', { after: 'a/1498', limit: 3 }))).toEqual(all.slice(499, 502))
    }))

  test('[AP38] of a whole type does not read the rows of others, whichever come and go', () =>
    play([Shelf, Sheet], async ({ apps, environment }) => {
      const [one, other] = apps
      await Promise.all(Array.from({ length: 1_001 }, (_, at) => one.get(Sheet, `${at}`).fill()))
      // Now all processes know that there are many.
      await environment.sleep(1_000)
      const scans = vi.spyOn(Store.prototype, 'scan')
      const listed = async () => {
        const all = await Promise.all(apps.map(app => app.list(Shelf, '')))
        expect(all).toEqual([all[0], all[0], all[0]])
        return keysOf(all[0] ?? [])
      }
      expect(await listed()).toEqual([])
      for (const key of ['7', '7/b', 'z', '7/a']) await one.get(Shelf, key).take({ by: 'x' })
      expect(await listed()).toEqual(['7', '7/a', '7/b', 'z'])
      await other.get(Shelf, '7/a').take({ by: 'y' })
      for (const key of ['7', 'z']) await other.get(Shelf, key).putBack()
      await one.get(Shelf, 'z').take({ by: 'z' })
      expect(await listed()).toEqual(['7/a', '7/b', 'z'])
      expect(keysOf(await other.list(Shelf, '', { after: '7/a', limit: 1 }))).toEqual(['7/b'])
      const updates = other.watch(Shelf, '')
      expect(keysOf((await next(updates)).actors)).toEqual(['7/a', '7/b', 'z'])
      expect(scans).not.toHaveBeenCalled()
      scans.mockRestore()
    }))

  test('[AP33] whose states do not fit together is refused with what to change', () =>
    play([Shelf], async ({ apps: [app] }) => {
      const by = 'x'.repeat(900_000)
      for (let at = 0; at < 40; at++) await app.get(Shelf, `a/${100 + at}`).take({ by })
      await expect(app.list(Shelf, 'a/')).rejects.toThrow(
        /^the list exceeds 32 MB, or a quarter of the heap limit, after \d+ states: use a smaller limit/,
      )
      expect(await app.list(Shelf, 'a/', { limit: 20 })).toHaveLength(20)
    }))

  test('[AP33] that makes no sense is refused with what to change', () =>
    play([Shelf], async ({ apps: [app] }) => {
      await expect(app.list(Shelf, 'a')).rejects.toThrow('like a/')
      await expect(app.list(Shelf, 'a/', { limit: 0 })).rejects.toThrow('from 1 to 10000')
    }))
})
