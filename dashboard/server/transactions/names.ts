/** What people call a transaction, as long as nothing but its keys is known. */

/** `keys` as `keyspace/key`. Only a checkout changes orders together with stock or payments. */
export function nameOfKeys(keys: readonly string[], groups: readonly string[]): string {
  const order = keys.find(key => key.startsWith('orders/'))?.split('/')[1]
  const isCheckout = groups.length > 1 && groups[0]?.startsWith('orders.') === true
  if (isCheckout || keys.some(key => key.startsWith('payment/') && order !== undefined)) {
    return `checkout ${order ?? `of ${(keys[0] ?? '').split('/')[1]}`}`
  }
  if (order !== undefined) return `order ${order}`
  const [first = 'a transaction', ...others] = keys
  return others.length === 0 ? first : `${first} and ${others.length} more`
}

/** If nothing but its id is known: the number in its session. */
export function transactionName(tx: string): string {
  return `transaction ${tx.slice(tx.lastIndexOf('.') + 1)}`
}
