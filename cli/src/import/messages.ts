/** [OB11] Finds the pending messages that an import could deliver a second time. */
import { keyspace, rowKey } from '@synod/library/data/model/actors/keys.ts'
import { pairKey, senderPrefix } from '@synod/library/data/timers/model/message-rows.ts'
import { describeRequest, isMessage } from '@synod/library/data/timers/model/timers.ts'
import { compare, type ExistingRows, readExisting, relevantKeys, storedRowOf } from './existing.ts'
import { actorRowOf, type ImportRecord } from './record.ts'
import type { Staging } from './staging.ts'
import type { Target } from './target.ts'

/** `senders` are the records to write. `maySkip` tells whether a record of the input is skipped if it differs. */
export async function repeatedMessages(
  senders: readonly ImportRecord[],
  existing: ExistingRows,
  staging: Staging,
  target: Target,
  maySkip: (record: ImportRecord) => boolean,
): Promise<{ line: number; problem: string }[]> {
  const messages = senders.flatMap(sender =>
    (actorRowOf(sender)?.outbox ?? []).filter(isMessage).map(message => {
      const key = rowKey(message.type, message.key)
      const given = staging.get(keyspace, key)
      const absent: ImportRecord = { keyspace, key, line: 0, value: undefined, actor: {} }
      const stored = storedRowOf(sender, existing)?.outbox?.find(({ id }) => id === message.id)
      return {
        line: sender.line,
        message,
        stored,
        pair: pairKey(senderPrefix(sender.key), message),
        notOverwritten: given && !maySkip(given) ? [] : [given ?? absent],
      }
    }),
  )
  if (messages.length === 0) return []
  const keys = messages.flatMap(({ notOverwritten, stored, pair }) =>
    relevantKeys(notOverwritten, staging, undefined).concat(stored?.importRow ?? [], pair),
  )
  const found = await readExisting(target, keyspace, [...new Set(keys)])
  const problems = []
  for (const {
    line,
    message,
    stored,
    pair,
    notOverwritten: [receiver],
  } of messages) {
    const twice = `${describeRequest(message)} could be delivered twice`
    if (found.has(pair) || (stored !== undefined && !found.has(stored.importRow ?? '')))
      problems.push({
        line,
        problem: `${twice}, because its sender has a pending message to that receiver in the cluster too: wait for it, or use synod app drop-message`,
      })
    else if (receiver !== undefined && (await compare(receiver, found, staging, target)) === 'different')
      problems.push({
        line,
        problem: `${twice}, because its receiver has other data in the cluster: import the receiver with --on-conflict replace, or remove the message from "outbox"`,
      })
  }
  return problems
}
