/** The internal actor that stores one file. */
import { type Collection, collection } from '../../collections/model/collection.ts'
import { type Actor, actor, type Context } from '../../model/actors/definition.ts'
import { userDelay } from '../../timers/model/agenda.ts'
import { FileRejected, fileNotFound } from './errors.ts'
import { type FileState, fileLimits, fileType, type StoredFile } from './format.ts'

type State = FileState & { readonly chunks: Collection<string> }

export interface FileWrite {
  /** The number of chunks that the upload has written before. */
  readonly index: number
  /** Base64. It is empty if the last chunk was full. */
  readonly chunk: string
  /** Only the last write has it. */
  readonly file: StoredFile | null
}

export interface Attachment {
  readonly owner: string
  /** Whether the owner has listed the file before. */
  readonly isListed: boolean
}

export const fileActor: Actor = {
  type: fileType,
  isInternal: true,
  definition: actor({
    type: fileType,
    alwaysStore: false,
    state: (): State => ({ file: null, owner: null, chunks: collection<string>() }),
    timers: { expire: (_state, { deleteActor }: Context): void => deleteActor() },
    on: {
      write(state, { index, chunk, file }: FileWrite, { key, timer }: Context): void {
        // The upload has expired, or its tenant was erased.
        if (state.chunks.length !== index) throw fileNotFound(key)
        if (chunk !== '') state.chunks.append(chunk)
        state.file = file
        timer('expire', userDelay(fileLimits.unattachedMs))
      },
      attach(state, { owner, isListed }: Attachment, { key, cancelTimer }: Context): StoredFile {
        // [FL4] An owner that lacks its file was deleted, and its message is on the way.
        if (state.file === null || (state.owner === owner && !isListed)) throw fileNotFound(key)
        if (state.owner !== null && state.owner !== owner)
          throw new FileRejected('hasOwner', `the file ${key} is attached to another actor: upload it again`)
        state.owner = owner
        cancelTimer('expire')
        return state.file
      },
      delete(state, owner: string | null, { deleteActor }: Context): void {
        if (state.owner === owner) deleteActor()
      },
    },
  }).definition,
}
