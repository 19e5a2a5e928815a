/**
 * [AP91, CN37] Finds the members and clients that are open in this thread. All copies of the package reach the same named
 * channel, so no global variable is needed. Its name must change whenever the interface of an owner does.
 */
import { channel, subscribe, unsubscribe } from 'node:diagnostics_channel'
import { SynodError } from '@synod/cluster/client/errors.ts'

/** This process has already joined with the same folder and other settings. That member is unchanged. */
export class AlreadyJoined extends SynodError {
  static override readonly code: string = 'SYNOD_ALREADY_JOINED'
  override readonly name = 'AlreadyJoined'
}

interface Query<Owner> {
  readonly key: string
  readonly owners: Owner[]
}

const name = 'synod:open-applications:2'

/** `key` is the real path of a member's folder, or the digest of a client's settings. */
export function ownersOf<Owner>(key: string): readonly Owner[] {
  const query: Query<Owner> = { key, owners: [] }
  channel(name).publish(query)
  return query.owners
}

/** Returns the function that withdraws the claim. */
export function claim<Owner>(key: string, owner: Owner): () => void {
  const respond = (message: unknown): void => {
    const query = message as Query<Owner>
    if (query.key === key) query.owners.push(owner)
  }
  subscribe(name, respond)
  return () => void unsubscribe(name, respond)
}
