/** Rows of a type from the members of several groups, in row order. */

import type { Caller } from '../environment.ts'
import type { RemoteClient } from '../remote/client.ts'
import type { Of } from '../remote/protocol.ts'
import type { Change } from '../watch/change-feed.ts'
import type { Points } from './catch-up.ts'

/** A page has the rows of each group at one moment. */
export async function* pagesIn(
  asking: RemoteClient,
  points: Points,
  asked: Omit<Of<'page'>, 'type' | 'point'>,
  caller: Caller,
): AsyncGenerator<readonly Change[], void, undefined> {
  for (let { after } = asked; ; ) {
    const pages = await Promise.all(
      Array.from(points, ([group, point]) =>
        asking.ask(group, { ...asked, type: 'page', after, point }, caller),
      ),
    )
    // Nothing is known beyond the end of a page that was cut short.
    const [end] = pages.flatMap(({ items, more }) => (more ? [items.at(-1)?.row ?? ''] : [])).sort()
    const known = pages.flatMap(({ items }) => items).filter(({ row }) => end === undefined || row <= end)
    yield known.sort((one, other) => (one.row < other.row ? -1 : 1))
    if (end === undefined) return
    after = end
  }
}
