/** Rejections whose cause earlier releases give only as text. */

/** Nodes before 0.5.0 omit `reason`. */
export function isReadTooLarge({
  reason,
  detail,
}: {
  readonly reason?: string
  readonly detail: string
}): boolean {
  return reason === undefined ? detail.endsWith('read fewer at once') : reason === 'tooLarge'
}

/** The client has validated `maxAgeMs`, so a node that rejects it predates 0.3.0. */
export function lacksFollowerReads(detail: string): boolean {
  return detail.includes('maxAgeMs')
}
