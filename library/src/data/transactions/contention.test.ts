import { expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'

const Account = actor({
  type: 'accounts',
  state: () => ({ balance: 0 }),
  on: {
    add(account, { amount }: { amount: number }) {
      account.balance += amount
      return account.balance
    },
    balance: account => account.balance,
  },
})

test('[AP12] transactions of 32 clients on six actors all get through, with few attempts', () =>
  play([Account], async ({ apps }) => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f']
    let attempts = 0
    const transfer = (client: number, round: number) =>
      apps[(client % 3) as 0].transaction(async tx => {
        attempts++
        await tx.get(Account, names[(client + round) % 6] ?? '').add({ amount: -1 })
        await tx.get(Account, names[(client * 5 + round * 3 + 1) % 6] ?? '').add({ amount: 1 })
      })
    const clients = Array.from({ length: 32 }, async (_, client) => {
      for (let round = 0; round < 5; round++) await transfer(client, round)
    })
    await Promise.all(clients)
    // Each of the 160 transactions may fail once. Hardly any may fail again.
    expect(attempts).toBeLessThan(2.2 * 160)
    const balances = await Promise.all(names.map(name => apps[0].get(Account, name).balance()))
    expect(balances.reduce((sum, balance) => sum + balance)).toBe(0)
  }))

test('[AP12] a caller whose method throws or changes nothing keeps nobody waiting', () =>
  play([Account], async ({ apps, environment }) => {
    const beganAt = environment.nowMs()
    const refuse = (app: (typeof apps)[number]) =>
      app.transaction(async tx => {
        if ((await tx.get(Account, 'a').add({ amount: 1 })) > 1) throw new Error('taken')
      })
    const ends = await Promise.allSettled(Array.from({ length: 30 }, (_, at) => refuse(apps[(at % 3) as 0])))
    expect(ends.filter(({ status }) => status === 'fulfilled')).toHaveLength(1)
    const answers = await Promise.all(apps.map(app => app.get(Account, 'a').balance()))
    expect(answers).toEqual([1, 1, 1])
    // Claims that are not given up last for half a second at least.
    expect(environment.nowMs() - beganAt).toBeLessThan(500)
  }))

test('[AP12] a process that calls without pause keeps no other process waiting for long', () =>
  play([Account], async ({ apps, environment }) => {
    // The first calls also wait for the start of the cluster.
    await Promise.all(apps.map(app => app.get(Account, 'a').balance()))
    const endsAt = environment.nowMs() + 1_000
    const longest = async (app: (typeof apps)[number]) => {
      let longestMs = 0
      while (environment.nowMs() < endsAt) {
        const beganAt = environment.nowMs()
        await app.get(Account, 'a').add({ amount: 1 })
        longestMs = Math.max(longestMs, environment.nowMs() - beganAt)
      }
      return longestMs
    }
    const all = apps.flatMap(app => Array.from({ length: 8 }, () => longest(app)))
    expect(Math.max(...(await Promise.all(all)))).toBeLessThan(500)
  }))
