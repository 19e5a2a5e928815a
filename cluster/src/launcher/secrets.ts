/**
 * The secret of a local cluster, and its rotation. Each step takes effect with one atomic change to the data folder, so
 * a rotation survives a crash of the launcher.
 *
 * | Step | `secret` | `secret.next` | `secret.previous` |
 * | ---- | -------- | ------------- | ----------------- |
 * | 1    | old      | new           |                   |
 * | 2    | new      |               | old               |
 * | 3    | new      |               |                   |
 */
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { adminToken } from '../node/http/auth/access.ts'
import { syncFolder, writeDurably } from '../process/durable-file.ts'
import { Failure } from '../process/failure.ts'
import type { NodeProcess } from './node-process.ts'

export interface RotationProgress {
  /** 0: no rotation is in progress. */
  readonly step: number
  /** The processes that must restart to complete the step. */
  readonly pending: readonly string[]
}

interface SecretsPorts {
  processes(): readonly Pick<NodeProcess, 'spec' | 'process'>[]
  /** The launcher must now use `tokens()`. */
  changed(): void
}

export class Secrets {
  readonly #file: string
  readonly #next: string
  readonly #previous: string
  readonly #ports: SecretsPorts
  /** The processes that were started before the current step. */
  #outdated = new Set<NodeProcess['process']>()

  constructor(file: string, ports: SecretsPorts) {
    this.#file = file
    this.#next = `${file}.next`
    this.#previous = `${file}.previous`
    this.#ports = ports
  }

  /** The settings for nodes and the dashboard. */
  files(): { readonly secretFile: string; readonly acceptedSecretFile: string | undefined } {
    return { secretFile: this.#file, acceptedSecretFile: [this.#next, this.#previous].find(existsSync) }
  }

  tokens(): { readonly admin: string; readonly acceptedAdmin: string | undefined } {
    const { secretFile, acceptedSecretFile } = this.files()
    const tokenIn = (file: string): string => adminToken(readFileSync(file, 'utf8').trim())
    return { admin: tokenIn(secretFile), acceptedAdmin: acceptedSecretFile && tokenIn(acceptedSecretFile) }
  }

  progress(): RotationProgress {
    const pending = this.#ports
      .processes()
      .filter(({ process }) => process !== undefined && this.#outdated.has(process))
      .map(({ spec }) => spec.id)
    if (existsSync(this.#next)) return { step: 1, pending }
    if (existsSync(this.#previous)) return { step: 2, pending }
    return { step: pending.length > 0 ? 3 : 0, pending }
  }

  /** Begins the next step, or resumes the current one. Throws `Failure` for any other. */
  begin(step: number): RotationProgress {
    const { step: current, pending } = this.progress()
    if (step !== current) {
      const due = pending.length > 0 ? current : current + 1
      if (step !== due) {
        const restarts = pending.length > 0 ? ` (not restarted yet: ${pending.join(', ')})` : ''
        throw new Failure(
          `cannot begin step ${step} of the secret rotation: complete step ${due} first${restarts}; nothing was changed`,
        )
      }
      this.#changeFiles(step)
      this.#outdated = new Set(this.#ports.processes().map(({ process }) => process))
    }
    this.#ports.changed()
    for (const { spec } of this.#ports.processes()) spec.configure()
    return this.progress()
  }

  #changeFiles(step: number): void {
    if (step === 1) writeDurably(this.#next, `${randomBytes(32).toString('hex')}\n`)
    else if (step === 2) {
      writeDurably(this.#previous, readFileSync(this.#file, 'utf8'))
      renameSync(this.#next, this.#file)
    } else rmSync(this.#previous)
    syncFolder(dirname(this.#file))
  }
}
