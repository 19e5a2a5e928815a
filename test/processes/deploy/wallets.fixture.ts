/** The actor of the application in `disaster-recovery.test.ts`. */
import { actor, collection } from '../../../library/src/index.ts'

export const Wallet = actor({
  type: 'wallets',
  alwaysStore: true,
  state: () => ({ owner: '', cents: 0, isReviewed: false, ledger: collection<number>() }),
  timers: {
    review(wallet) {
      wallet.isReviewed = true
    },
  },
  on: {
    correct(wallet, { cents }: { cents: number }, { timer }) {
      wallet.cents += cents
      wallet.ledger.append(cents)
      timer('review', 86_400_000)
      return wallet.cents
    },
  },
})
