/** `synod app drop-message` (library/src/data/timers/SPEC.md, OB7). */

import { Failure } from '@synod/cluster/process/failure.ts'
import { checkKey } from '@synod/library/data/model/actors/keys.ts'
import type { Caller } from '@synod/library/data/model/environment.ts'
import type { Message } from '@synod/library/data/timers/model/timers.ts'
import { dropMessage } from '@synod/library/data/timers/outbox.ts'
import { findCluster, type WhereOptions } from '../admin-client/find-cluster.ts'
import { print, printable, printJson, shellWord } from '../program/output.ts'
import { loadActorModule } from './actor-module.ts'
import { connectCommand } from './app-client.ts'
import { audited } from './app-local-call.ts'

export async function dropMessageCommand(
  type: string,
  key: string,
  id: string,
  options: WhereOptions & { readonly module: string; readonly json?: true; readonly all?: true },
): Promise<void> {
  const { actor } = await loadActorModule(options.module, type)
  const found = await findCluster(options, { isDataOnly: true })
  // The parentheses distinguish the entry from the call of a method.
  const call = { type, key, method: '(drop-message)', args: { id, ...(options.all && { all: true }) } }
  await audited(found, call, crypto.randomUUID(), async () => {
    checkKey(type, key)
    const app = await connectCommand(found, { actors: [actor] })
    const sender = { actor: app.wiring.registry.require(actor), key }
    const { store, transact } = app.wiring
    let wasPending = false
    const drop = (caller: Caller): Promise<Message | undefined> =>
      transact(async tx => {
        const message = await dropMessage(tx, sender, call.args, store, caller)
        wasPending ||= message !== undefined
        return message
      })(caller)
    const dropped = await app.wiring.calls.run(`${type} drop-message`, key, drop).finally(app.close)
    if (dropped === undefined && wasPending && options.all)
      throw new Failure(
        printable(`message ${id} was delivered meanwhile, but others to its receiver may have been dropped`),
      )
    if (dropped === undefined)
      throw new Failure(
        printable(
          `${type} ${key} has no pending message ${id}; to list them: synod app get ${type} ${shellWord(key)}`,
        ),
      )
    const { method, args } = dropped
    if (options.json) printJson({ id, type: dropped.type, key: dropped.key, method, args })
    else
      print(
        printable(
          `dropped: ${dropped.type} ${dropped.key} ${method} ${JSON.stringify(args) ?? ''}`.trimEnd(),
        ),
      )
    if (options.all && !options.json) print('dropped: all other messages to that receiver')
    return { isReplay: false }
  })
}
