/** [CN37] Lets the bundles and reloaded modules of a process share one client. */
import { createHash } from 'node:crypto'
import type { checkedTls } from '@synod/cluster/client/options.ts'
import { claim, ownersOf } from '../join/open-applications.ts'
import type { Connected, ConnectionOptions } from './connect.ts'

/** All that a running client cannot change. */
export interface ClientSettings {
  readonly urls: readonly string[]
  readonly token: string
  readonly tls: ReturnType<typeof checkedTls>
  readonly worker: boolean | undefined
  readonly deadlineMs: number
  readonly drainMs: number
  readonly leaseMs: number
}

export type ClientCode = Pick<ConnectionOptions, 'actors' | 'runs' | 'logger'>

/** It may belong to another copy of the package. */
export interface OpenClient {
  readonly app: Connected
  /** Resolves when `close` is called. */
  readonly closed: Promise<void>
  /** False if it is closing, or if the cluster rejects it, as after a restore (CN4). Throws `Unavailable`. */
  isUsable(): Promise<boolean>
  /** Throws `IncompatibleDefinition`, and then adds nothing. */
  add(code: ClientCode): Promise<void>
}

interface Owner {
  /** Jest runs test files in one thread, and destroys the realm of each, with its timers. */
  readonly realm: object
  readonly opening: Promise<OpenClient>
}

/** Calls that wait for the same attempt also share its error, so their deadlines do not add up. */
export async function shareClient(
  settings: ClientSettings,
  code: ClientCode,
  open: () => Promise<OpenClient>,
): Promise<Connected> {
  const key = keyOf(settings)
  const seen = new Set<Owner>()
  // Another call may claim the key while this one waits.
  const next = (): Owner | undefined =>
    ownersOf<Owner>(key).find(one => one.realm === globalThis && !seen.has(one))
  for (let owner = next(); owner !== undefined; owner = next()) {
    seen.add(owner)
    const client = await owner.opening
    if (!(await client.isUsable())) continue
    await client.add(code)
    return client.app
  }
  const opening = open()
  const withdraw = claim<Owner>(key, { realm: globalThis, opening })
  void opening.then(({ closed }) => closed.then(withdraw), withdraw)
  return (await opening).app
}

/** A digest, because any code in the process can subscribe to the channel. */
function keyOf(settings: ClientSettings): string {
  const text = JSON.stringify({ ...settings, urls: [...new Set(settings.urls)].sort() })
  return createHash('sha256').update(text).digest('hex')
}
