/** The workloads by name. */
import { Append } from './append.ts'
import { Bank } from './bank.ts'
import { Presence } from './presence.ts'
import { Register } from './register.ts'
import { Shop } from './shop.ts'
import type { Setup, Workload } from './workload.ts'

export interface WorkloadKind {
  readonly summary: string
  /** The default number of keys. */
  readonly keys: number
  /** Whether it records a history that `verify` can check. */
  readonly history: boolean
  make(setup: Setup): Workload
}

export const workloads: Readonly<Record<string, WorkloadKind>> = {
  shop: {
    summary: 'checkouts of two-item orders over HTTP',
    keys: 1_000,
    history: false,
    make: setup => new Shop(setup),
  },
  hot: {
    summary: 'checkouts that contend for one item',
    keys: 1,
    history: false,
    make: setup => new Shop(setup, 1),
  },
  bank: {
    summary: 'transfers between accounts, using the client library',
    keys: 100,
    history: false,
    make: setup => new Bank(setup),
  },
  register: {
    summary: 'get, put and cas on a few registers',
    keys: 8,
    history: true,
    make: setup => new Register(setup),
  },
  append: {
    summary: 'transactions that append to lists and read them',
    keys: 8,
    history: true,
    make: setup => new Append(setup),
  },
  presence: {
    summary: 'users write their own key and read others; counts stale reads',
    keys: 0,
    history: false,
    make: setup => new Presence(setup),
  },
}
