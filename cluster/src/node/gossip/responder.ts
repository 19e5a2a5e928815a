/** Tells other nodes, on request, how full this one is, and its level. It is independent of the protocols and saves nothing. */
import type { ActorType } from '@synod/runtime/protocol'
import type { Fullness } from '../capacity/policy.ts'
import type { OwnLevel } from '../cluster-version/cluster-version.ts'

export const question = { type: 'fullness' } as const

/** The first releases do not tell their level. */
export type Answered = Fullness & { readonly level?: OwnLevel }
type Read = () => Answered

export const teller: ActorType<Read, typeof question, Read> = {
  type: 'fullness',
  start: ({ config }) => config,
  receive(read, event, out) {
    if (event.kind === 'request') out.reply(event.request, read())
  },
  describe: read => ({ lacks: read().lacks }),
}
