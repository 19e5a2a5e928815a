import { expect, test } from 'vitest'
import { play } from '../../../app.fixture.ts'
import { type Actor, actor } from './definition.ts'

/** One evaluation of a module. */
function load(name: string, changes: object = {}) {
  class SoldOut extends Error {}
  const module = { SoldOut, failures: 0 }
  const Base = actor({
    type: 'seats',
    state: () => ({ sold: 0, firedBy: '' }),
    index: { all: () => 1 },
    timers: { tick: seat => void Object.assign(seat, { firedBy: name }) },
    on: {
      sell(seat) {
        if (seat.sold++ === 0) return
        module.failures++
        throw new SoldOut()
      },
      name: () => name,
      arm: (_, __, { timer }) => timer('tick', 0),
      firedBy: seat => seat.firedBy,
    },
  })
  const Seat = actor({ ...Base.definition, ...changes } as never) as Actor as typeof Base
  return Object.assign(module, { Seat })
}

test('[AP111] each bundle runs its own methods, in shared commits and transactions', () => {
  const [first, second, third] = [load('first'), load('second'), load('third')]
  const bundles = [first, second, third]
  return play([], async ({ apps: [app] }) => {
    for (const { Seat } of bundles) app.wiring.define([Seat])
    await app.get(first.Seat, 'a').sell()
    const checks = bundles.flatMap(({ Seat, SoldOut }) =>
      [
        app.get(Seat, 'a').sell(),
        app.transaction(async tx => [await tx.get(second.Seat, 'b').sell(), await tx.get(Seat, 'b').sell()]),
        app.transaction(async tx => (await tx.take(Seat, 'all', 1))?.sell()),
      ].map(call => call.catch(error => error instanceof SoldOut)),
    )
    expect(await Promise.all(checks)).toEqual(Array(9).fill(true))
  })
})

test('[AP111] a failed method runs once, and a timer runs the latest code', () => {
  const [old, next] = [load('old'), load('next')]
  return play([old.Seat], async ({ apps }) => {
    for (const { wiring } of apps) wiring.define([next.Seat])
    const seat = apps[0].get(old.Seat, 'a')
    const sellTwice = apps[0].transaction(async tx => {
      await tx.get(old.Seat, 'a').sell()
      await tx.get(old.Seat, 'a').sell()
    })
    await expect(sellTwice).rejects.toThrow(old.SoldOut)
    expect([old.failures, next.failures]).toEqual([1, 0])
    await seat.arm()
    let firedBy = ''
    while (firedBy === '') firedBy = await seat.firedBy()
    expect([await seat.name(), firedBy]).toEqual(['old', 'next'])
  })
})

test.each([
  ['another version', { version: 2 }, 'next'],
  ['another index', { index: { all: 'sold' } }, 'next'],
  ['another index ID', { indexIds: { all: 'v2' } }, 'next'],
  ['fewer fields', { state: () => ({ sold: 0 }) }, 'next'],
  ['more fields', { state: () => ({ sold: 0, firedBy: '', price: 1 }) }, 'old'],
])('[AP111] after a reload with %s, an earlier caller runs the code that fits', (_, changes, expected) => {
  const [old, next] = [load('old'), load('next', changes)]
  return play([old.Seat], async ({ apps: [app] }) => {
    app.wiring.define([next.Seat])
    expect(await app.get(old.Seat, 'a').name()).toBe(expected)
    expect(await app.transaction(tx => tx.get(old.Seat, 'a').name())).toBe(expected)
  })
})
