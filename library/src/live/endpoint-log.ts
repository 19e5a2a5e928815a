/** Limits the log entries of an endpoint, because browsers can cause them at any rate (SPEC.md, LQ12). */
import { errorMessage } from '@synod/runtime/protocol'
import type { Wiring } from '../application/wiring.ts'
import { decode, encode, type Failure } from '../browser/protocol.ts'
import { isStorageFull } from '../data/budget/storage-pause.ts'
import { UniqueViolation } from '../data/model/indexes/uniqueness.ts'
import { PublicError } from './definition.ts'
import { RequestError } from './outcomes.ts'

const intervalTicks = 60
/** For each subject, so that a flood of invalid tokens hides no error of a function. */
const maxErrorsPerInterval = 60

export class EndpointLog {
  readonly #wiring: Pick<Wiring, 'log' | 'store'>
  readonly #warnings = new Set<string>()
  /** By subject. */
  readonly #errors = new Map<string, { readonly count: number; readonly lastId: string }>()
  #ticks = 0

  constructor(wiring: Pick<Wiring, 'log' | 'store'>) {
    this.#wiring = wiring
  }

  onTick(): void {
    if (++this.#ticks % intervalTicks !== 0) return
    this.#warnings.clear()
    this.#errors.clear()
  }

  /** Logs each message once per interval. */
  warn(message: string, cause: string): void {
    if (!this.#warnings.has(message)) this.#wiring.log('warn', message, { cause })
    this.#warnings.add(message)
  }

  /** Returns what the browser may see, and logs the error unless it is public. A retry passes the ID of its first error. */
  failureOf(error: unknown, subject: string, earlierId?: string): Failure {
    if (error instanceof RequestError) return error.failure
    if (isStorageFull(error)) {
      const message = `${subject} failed, because the server's storage is full`
      this.warn(message, errorMessage(error))
      return { code: 'LIMIT_EXCEEDED', message, isStorageFull: true }
    }
    // [UQ7] Its own message has the key of an actor, which the browser may not know.
    if (error instanceof UniqueViolation) {
      const { code, type, index } = error
      return { code: 'REJECTED', message: `this ${index} is already in use`, data: { code, type, index } }
    }
    if (error instanceof PublicError) {
      try {
        return { code: 'REJECTED', message: error.message, data: decode(encode(error.data)) }
      } catch (invalidData) {
        return this.failureOf(invalidData, subject, earlierId)
      }
    }
    const id = this.#logError(error, subject, earlierId)
    return { code: 'INTERNAL', message: `${subject} failed on the server (error ID ${id})`, id }
  }

  /** Returns an ID that is in the log. */
  #logError(err: unknown, subject: string, earlierId: string | undefined): string {
    const logged = this.#errors.get(subject)
    if (logged?.count === maxErrorsPerInterval) return earlierId ?? logged.lastId
    const count = (logged?.count ?? 0) + 1
    const errorId = earlierId ?? this.#wiring.store.environment.unique()
    const notice =
      count < maxErrorsPerInterval
        ? ''
        : '; its further errors in this minute get this ID, and are not logged'
    this.#errors.set(subject, { count, lastId: errorId })
    this.#wiring.log('error', `${subject} failed${notice}`, { errorId, err })
    return errorId
  }
}
