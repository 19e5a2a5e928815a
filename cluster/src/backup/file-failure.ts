import { Failure } from '../process/failure.ts'

/** A problem with the contents of one file. */
export class FileFailure extends Failure {
  readonly file: string
  /** Completes a sentence that starts with the name of the file. */
  readonly reason: string

  constructor(file: string, reason: string) {
    super(`${file} ${reason}`)
    this.file = file
    this.reason = reason
  }
}
