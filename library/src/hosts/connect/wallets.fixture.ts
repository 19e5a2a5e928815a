import { actor } from '../../data/model/actors/definition.ts'
import { saga } from '../../runs/journal/definition.ts'

export const Wallet = actor({
  type: 'wallets',
  state: () => ({ balance: 0, note: null as unknown }),
  index: { funded: wallet => (wallet.balance > 0 ? 'yes' : undefined) },
  timers: {
    bonus(wallet) {
      wallet.balance += 100
    },
  },
  on: {
    add: wallet => ++wallet.balance,
    balance: wallet => wallet.balance,
    annotate(wallet, { note }: { note: string }) {
      wallet.note = note
    },
    bonusIn(_wallet, { ms }: { ms: number }, { timer }) {
      timer('bonus', ms)
    },
  },
})

export function topUp(charge: () => Promise<string>) {
  return saga({
    type: 'topups',
    steps: {
      charge: { call: charge, undo: { call: async () => undefined } },
      credit: { change: (tx, _: object, key) => tx.get(Wallet, key).add() },
    },
  })
}
