/** Runs office.ts with the current library on released data. */
import { expect, onTestFinished } from 'vitest'
import type { Listed } from './confirmed.ts'
import { Offices, officeToday } from './offices.ts'

/** The processes are killed when the test ends. */
export async function startOffices(data: string): Promise<Offices> {
  const offices = new Offices(() => officeToday, data)
  onTestFinished(() => offices.stop('SIGKILL'))
  await offices.start()
  return offices
}

export async function stateOf(offices: Offices, list: '/accounts' | '/seats', key: string): Promise<unknown> {
  return ((await offices.call(0, list)) as readonly Listed[]).find(one => one.key === key)?.state
}

/** A purchase of a seat that is on hold in the released data. */
export const purchase = { key: 'abba/a1', user: 'bob' } as const

export async function expectPurchased(offices: Offices): Promise<void> {
  const { key, user } = purchase
  expect(await stateOf(offices, '/seats', key)).toEqual({ user, isSold: true, expired: 0 })
  expect(await stateOf(offices, '/accounts', user)).toEqual({ credit: 60, payments: [{ amount: 40 }] })
}
