import { expect, test, vi } from 'vitest'
import { actor } from '../../index.ts'
import { range } from '../model/indexes/range.ts'
import { deploy } from './deployments.fixture.ts'

const Reset = actor({
  type: 'resets',
  state: () => ({ token: '', at: 0 }),
  index: { token: reset => reset.token, byTime: reset => [reset.token, reset.at] },
})
const actors = [Reset]
const keysOf = (listed: readonly { key: string }[]): string => listed.map(({ key }) => key).join()

test('[OQ31] find and count accept a range, also from another copy of the library', () =>
  deploy({ actors }, async ({ members: [member], connect }) => {
    for (const at of [1, 2, 3]) await member.get(Reset, `r${at}`).create({ token: 't', at })
    for (const app of [member, connect({ actors })]) {
      const later = range({ prefix: ['t'], gte: 2 })
      expect(keysOf(await app.find(Reset, 'byTime', later))).toBe('r2,r3')
      expect(await app.count(Reset, 'token', range({}))).toBe(3)
      expect(await app.query(db => db.count(Reset, 'byTime', later))).toBe(2)
      expect(await app.query(db => db.find(Reset, 'byTime', range({ lt: ['t', 2] })).then(keysOf))).toBe('r1')
    }
    // @ts-expect-error: a range has no such condition.
    await expect(member.count(Reset, 'token', range({ gte: 'a', below: 'b' }))).rejects.toThrow(
      'no condition below',
    )
    // @ts-expect-error: the values of this index are strings.
    expect(await member.count(Reset, 'token', range({ gte: 1 }))).toBe(0)
  }).then(async () => {
    vi.resetModules()
    const other = await import('../model/indexes/range.ts')
    expect(other.range).not.toBe(range)
    expect(other.isExplicitRange(range({}))).toBe(true)
  }))

test('[OQ31] range needs a plain object', () => {
  for (const conditions of [undefined, null, 'a', [], Object.create({ gt: 1 })])
    expect(() => range(conditions)).toThrow('range needs a plain object')
})

test('[OQ32] a query rejects objects from JSON, and conditions that are undefined', () =>
  deploy({ actors }, async ({ members: [app] }) => {
    await app.get(Reset, 'admin').create({ token: 'secret' })
    const rejected: [unknown, string][] = [
      [{}, 'use range('],
      [{ gt: '' }, 'use range('],
      [JSON.parse(JSON.stringify(range({ gt: '' }))), 'use range('],
      [JSON.parse('{"Symbol(synod.range)":true,"__proto__":{}}'), 'use range('],
      [[{}], 'element 0 is a value of type object'],
      [range({ gte: undefined }), 'gte is undefined'],
      [range({ prefix: undefined as never }), 'prefix is undefined: use an array'],
      [range({ prefix: [undefined as never] }), 'element 0 is undefined'],
      [range({ prefix: [[] as never] }), 'element 0 is a value of type object'],
    ]
    for (const [match, message] of rejected) {
      const token = match as string
      await expect(app.find(Reset, 'token', token)).rejects.toThrow(message)
      await expect(app.count(Reset, 'token', token)).rejects.toThrow(message)
      await expect(app.query(db => db.find(Reset, 'token', token))).rejects.toThrow(message)
      await expect(app.query(db => db.count(Reset, 'token', token))).rejects.toThrow(message)
      await expect(app.transaction(tx => tx.take(Reset, 'token', token))).rejects.toThrow('the value must be')
    }
    expect(await app.count(Reset, 'token', [] as never)).toBe(0)
  }))
