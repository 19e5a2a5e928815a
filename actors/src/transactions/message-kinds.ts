/** The subjects of the messages of transactions: see `Messages` in ../replicated/log.ts. */
import type { MessageKind } from '../replicated/log.ts'
import type { ToSession, TransactionMessage } from './messages.ts'

const transaction = { reach: 'between nodes', about: 'transaction' } as const
const asks = { reach: 'between nodes', about: 'read', call: 'asks' } as const
const answers = { reach: 'between nodes', about: 'read', call: 'answers' } as const

/** Messages to the leader of a shard's group. */
export const toShardMessages: Record<TransactionMessage['type'], MessageKind> = {
  submit: { ...transaction, transaction: 'id' },
  lookup: { ...transaction, transaction: 'id', call: 'asks' },
  prepare: { ...transaction, transaction: 'share' },
  vote: { ...transaction, transaction: 'tx' },
  finish: { ...transaction, transactions: ['commit', 'abort'] },
  finished: { ...transaction, transactions: ['attempts'] },
  inquire: { ...transaction, transactions: ['attempts'] },
  wound: { ...transaction, transaction: 'tx' },
  readShare: { ...transaction, transaction: 'tx' },
  releaseShare: { ...transaction, transaction: 'tx' },
  shareRead: { ...transaction, transaction: 'tx' },
  readKeys: asks,
  scanKeys: asks,
  notLeader: { ...transaction, transaction: 'tx' },
  assign: { reach: 'between nodes', about: 'shard map' },
  takeRows: { reach: 'between nodes', about: 'shard map' },
  movedRows: { reach: 'between nodes', about: 'shard map' },
  measure: { reach: 'between nodes', about: 'shard map' },
  heat: { reach: 'between nodes', about: 'shard map' },
  transactions: { reach: 'local', about: 'transaction' },
}

export const toSessionMessages: Record<ToSession['type'], MessageKind> = {
  submitted: { ...transaction, transaction: 'id', call: 'answers' },
  keysRead: answers,
  keysScanned: answers,
  notLeader: { ...transaction, transaction: 'tx', call: 'answers' },
  wrongEpoch: { ...transaction, transaction: 'tx', call: 'answers' },
  overloaded: { ...transaction, transaction: 'tx', call: 'answers' },
}
