/**
 * [AP91] Finds the member that has a data folder open in this thread. All copies of the package reach the same named
 * channel, so no global variable is needed. Other releases may be among them: keep these interfaces compatible.
 */
import { channel, subscribe, unsubscribe } from 'node:diagnostics_channel'
import { SynodError } from '../../client/errors.ts'

/** This process has already joined with the same folder and other settings. That member is unchanged. */
export class AlreadyJoined extends SynodError {
  static override readonly code: string = 'SYNOD_ALREADY_JOINED'
  override readonly name = 'AlreadyJoined'
}

interface Query<Owner> {
  readonly folder: string
  owner?: Owner
}

const name = 'synod:open-folders:1'

/** `folder`: a real path. */
export function ownerOf<Owner>(folder: string): Owner | undefined {
  const query: Query<Owner> = { folder }
  channel(name).publish(query)
  return query.owner
}

/** Returns the function that releases the folder. */
export function claimFolder<Owner>(folder: string, owner: Owner): () => void {
  const respond = (message: unknown): void => {
    const query = message as Query<Owner>
    if (query.folder === folder) query.owner = owner
  }
  subscribe(name, respond)
  return () => void unsubscribe(name, respond)
}
