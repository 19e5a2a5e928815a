/**
 * [HD24] Shows that two writers of a prefix share a secret, so that another application cannot ask for a handover by accident.
 * It is no access control: a process that may write the bucket can change the head in any way.
 */
import { createHmac, scryptSync } from 'node:crypto'
import type { Writer } from './record.ts'

export class SecretProofs {
  readonly #secrets: readonly string[]
  #keys: readonly Buffer[] | undefined

  /** `secrets`: the configured secret and, during a rotation, the accepted one. */
  constructor(secrets: readonly string[]) {
    this.#secrets = secrets
  }

  /** One for each secret. They are valid only for this writer ID. */
  of(id: string): string[] {
    // The head is not encrypted, so each guess of a weak secret must be expensive.
    this.#keys ??= this.#secrets.map(secret => scryptSync(secret, 'synod backup head', 32))
    return this.#keys.map(key => createHmac('sha256', key).update(id).digest('hex').slice(0, 32))
  }

  /** Whether that writer has shown one of the secrets of this process. */
  isSharedBy({ id, proofs = [] }: Pick<Writer, 'id' | 'proofs'>): boolean {
    return this.of(id).some(proof => proofs.includes(proof))
  }

  /** Whether that writer has a secret, and this process lacks it. */
  lacksSecretOf(writer: Pick<Writer, 'id' | 'proofs'>): boolean {
    return writer.proofs !== undefined && writer.proofs.length > 0 && !this.isSharedBy(writer)
  }

  /** Whether this process may pass its claim to that successor. One that lacks the field could not read the data. */
  accepts(successor: Writer): boolean {
    if (successor.proofs === undefined) return false
    return this.#secrets.length === 0 || this.isSharedBy(successor)
  }
}
