/** Members of 0.4.0 report `needsConfirmation` only in the text of `waitingFor`. */
export function asksForConfirmation(waitingFor: string | undefined): boolean {
  return waitingFor?.endsWith('confirm that with skip') === true
}
