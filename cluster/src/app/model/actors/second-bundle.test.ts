import { expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import { type Actor, actor } from './definition.ts'
import { Registry } from './registry.ts'

const source = `
  class SoldOut extends Error { #status = 409; get status() { return this.#status } }
  return [SoldOut, { sell(seat) { if (seat.sold >= 1) throw new SoldOut('sold out'); seat.sold++ } }]`
const minified = `class a extends Error{#t=409;get status(){return this.#t}}
  return[a,{sell(e){if(!(e.sold<1))throw new a("sold out");e.sold++}}]`

function load(code: string, file = 'route.js') {
  const [SoldOut, on] = new Function(code)() as [typeof Error, { sell(seat: object): void }]
  const index = { all: () => 1 }
  return { SoldOut, Seat: { ...actor({ type: 'seats', state: () => ({ sold: 0 }), index, on }), file } }
}

test('[AP111] each bundle receives its own error class, in shared commits and transactions', async () => {
  const first = load(source)
  const bundles = [first, load(source, 'page.js'), load(minified, 'action.js')]
  await play([first.Seat], async ({ apps: [app] }) => {
    for (const { Seat } of bundles) await app.read(Seat, 'a')
    await app.get(first.Seat, 'a').sell()
    const checks = bundles.flatMap(({ Seat, SoldOut }) =>
      [
        app.get(Seat, 'a').sell(),
        app.transaction(async tx => [await tx.get(Seat, 'b').sell(), await tx.get(Seat, 'b').sell()]),
        app.transaction(async tx => (await tx.take(Seat, 'all', 1))?.sell()),
      ].map(call => call.catch(error => error instanceof SoldOut && Reflect.get(error, 'status'))),
    )
    expect(await Promise.all(checks)).toEqual(Array(9).fill(409))
  })
})

test("[AP111] the cause of a built-in error has the caller's class", async () => {
  const wrapping = source.replace("new SoldOut('sold out')", "new Error('failed', { cause: new SoldOut() })")
  const { Seat, SoldOut } = load(wrapping)
  await play([Seat], async ({ apps: [app] }) => {
    await app.get(load(wrapping, 'page.js').Seat, 'a').sell()
    await expect(app.get(Seat, 'a').sell()).rejects.toMatchObject({ cause: expect.any(SoldOut) })
  })
})

test('[AP111] after a reload, the new code decides the outcome for a stale module', async () => {
  const old = load(source)
  await play([old.Seat], async ({ apps: [app] }) => {
    const sellWith = (code: string) => {
      app.wiring.define([load(code).Seat])
      return app
        .get(old.Seat, 'a')
        .sell()
        .catch(error => [error instanceof old.SoldOut, error.message])
    }
    expect(await sellWith(source.replace('>= 1', '>= 0'))).toEqual([false, 'sold out'])
    expect(await sellWith(source)).toBeUndefined()
    expect(await sellWith(source.replace('>= 1', '>= 2'))).toBeUndefined()
    expect(await sellWith(source.replace('sold out', 'gone'))).toEqual([true, 'gone'])
    expect(await sellWith(source.replaceAll('SoldOut', 'Closed'))).toEqual([false, 'sold out'])
  })
})

test('[AP112] a renamed or minified copy from another file is accepted, and other code is not', () => {
  const warningsFor = (code: string): string[] => {
    const codes: string[] = []
    const registry = new Registry({ warn: one => codes.push(one), replaced() {}, bind: one => one })
    registry.register([load(source).Seat])
    registry.require<Actor>(load(code, 'page.js').Seat)
    return codes
  }
  expect(warningsFor(source.replaceAll('SoldOut', 'SoldOut2').replaceAll('seat', 's'))).toEqual([])
  expect(warningsFor(minified)).toEqual(['SYNOD_DEFINITION_REPLACED'])
  for (const code of [source.replace('>= 1', '>= 2'), minified.replace('{sell', '{buy(e){},sell')])
    expect(() => warningsFor(code)).toThrow('two different definitions')
})
