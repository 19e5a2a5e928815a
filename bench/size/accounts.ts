/** The actors of the size benchmark. */
export const accountsPerBranch = 100
/** The key of the actor and of the idempotency record that seeding copies. */
export const templateKey = 'template'

export interface AccountState {
  balance: number
  branch: number
  note: string
}

/** In the order of their numbers. */
export function accountKey(number: number): string {
  return `a${String(number).padStart(9, '0')}`
}

/** About 500 bytes with its key. */
export function accountState(number: number): AccountState {
  return { balance: 0, branch: Math.floor(number / accountsPerBranch), note: `${number}`.padEnd(440, '.') }
}
