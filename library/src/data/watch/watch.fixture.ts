import type { Application } from '../../application/application.ts'
import type { Update } from './update.ts'

/** The result grows with each update. */
export function collect<State>(updates: AsyncIterable<Update<State>>): Update<State>[] {
  const all: Update<State>[] = []
  void (async () => {
    for await (const update of updates) all.push(update)
  })()
  return all
}

/** Discards the changes that a member retains, as a restart does. */
export function forgetChanges(member: Application): void {
  for (const { changeStream } of member.wiring.groups.all) changeStream.skipped(changeStream.point + 1)
}
