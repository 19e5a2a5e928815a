/** A subscription whose timer starts a renewal saga. */

import { saga } from '../../runs/journal/definition.ts'
import { actor } from '../model/actors/definition.ts'
import type { Transaction } from '../model/transaction.ts'
import type { TimerDue } from './model/agenda.ts'

export const day = 86_400_000

export const Ledger = actor({
  type: 'ledgers',
  state: () => ({ dates: [] as string[] }),
  on: { add: ({ dates }, date: string) => dates.push(date), dates: ({ dates }) => dates.toSorted() },
})

export const Renewal = saga({
  type: 'renewals',
  steps: {
    book: {
      change: (tx: Transaction, { plan, date }: { plan: string; date: string }) =>
        tx.get(Ledger, plan).add(date),
    },
  },
})

export const Plan = actor({
  type: 'plans',
  alwaysStore: true,
  state: () => ({ fired: [] as number[] }),
  timers: {
    note: (plan, { scheduledAtMs }) => void plan.fired.push(scheduledAtMs),
    renew(_plan, { key, scheduledAtMs, run }) {
      const date = new Date(scheduledAtMs).toISOString().slice(0, 13)
      run(Renewal, `${key}-${date}`, { plan: key, date })
    },
    fail(_plan, { key, run }) {
      run(Renewal, key, { plan: key, date: 'never' })
      throw new Error('broken handler')
    },
  },
  on: {
    set: (_plan, [name, due]: ['note' | 'renew' | 'fail', TimerDue], { timer }) => timer(name, due),
    cancel: (_plan, name: 'note' | 'renew' | 'fail', { cancelTimer }) => cancelTimer(name),
    close(_plan, dates: string[], { key, run, deleteActor }) {
      for (const date of dates) run(Renewal, key, { plan: key, date })
      deleteActor()
    },
    fired: plan => plan.fired,
  },
})

export const plans = { actors: [Plan, Ledger], runs: [Renewal] }
