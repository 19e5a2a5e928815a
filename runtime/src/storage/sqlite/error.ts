/** Under Jest, the addon throws the `SqliteError` class of the first test file that loaded it, so `instanceof` fails. */
export function isSqliteError(error: unknown): error is Error & { readonly code: string } {
  return (error as Error | null | undefined)?.name === 'SqliteError'
}
