import { DefiniteError } from '@synod/cluster/client/errors.ts'

/** `files.put` or `tx.attach` has rejected a file. No changes were applied. */
export class FileRejected extends DefiniteError {
  static override readonly code: string = 'SYNOD_FILE_REJECTED'
  override readonly name = 'FileRejected'
  /**
   * From `put`: `tooLarge` or `nameTooLong`. From `attach`: `hasOwner` or `tooMany`. From both: `notFound`, if the file has
   * expired, was deleted, or belongs to another tenant.
   */
  readonly reason: 'tooLarge' | 'nameTooLong' | 'notFound' | 'hasOwner' | 'tooMany'

  /** @internal */
  constructor(reason: FileRejected['reason'], message: string) {
    super(message)
    this.reason = reason
  }
}

export function fileNotFound(key: string): FileRejected {
  return new FileRejected(
    'notFound',
    `the file ${key} does not exist: it has expired, was deleted, or was uploaded for another tenant. Upload it again`,
  )
}
