/** Reads the note `link down`, which had only the text `why` before 0.5.0. */

type Attributes = Readonly<Record<string, unknown>>

export function wasClosedByPeer({ byPeer, why }: Attributes): boolean {
  return byPeer === undefined ? String(why).startsWith('the peer closed') : byPeer === true
}

export function repeatsHandshake({ cause, why }: Attributes): boolean {
  return cause === undefined ? String(why).includes('askAgain') : cause === 'askAgain'
}
