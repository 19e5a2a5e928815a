/** Waits for a response: to an external request, or to an actor's tagged message. */
import type { Address, Outbox, Request } from '@synod/runtime/protocol'

export type Caller =
  | { readonly kind: 'request'; readonly request: Request }
  | { readonly kind: 'actor'; readonly address: Address; readonly tag: number | undefined }

export function respond(caller: Caller, result: object, out: Pick<Outbox, 'send' | 'reply'>) {
  if (caller.kind === 'request') return out.reply(caller.request, result)
  out.send(caller.address, caller.tag === undefined ? result : { ...result, tag: caller.tag })
}
