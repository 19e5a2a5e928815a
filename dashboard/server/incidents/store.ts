/** The incident history in memory, backed by one file that is replaced atomically. */
import { existsSync, readFileSync, renameSync } from 'node:fs'
import { writeDurably } from '@synod/cli/edge'
import { type Incident, incidentSchema } from './incident.ts'

export class IncidentStore {
  incidents: readonly Incident[] = []
  readonly #file: string | undefined
  #written = '[]'
  #isDamaged = false
  #readProblem: string | undefined
  #writeProblem: string | undefined

  /** Without a file, nothing is persisted. */
  constructor(file?: string) {
    this.#file = file
    if (file === undefined || !existsSync(file)) return
    try {
      this.incidents = incidentSchema.array().parse(JSON.parse(readFileSync(file, 'utf8')))
      this.#written = fingerprint(this.incidents)
    } catch (error) {
      const reason = (error as NodeJS.ErrnoException).code ?? 'invalid content'
      this.#isDamaged = true
      this.#written = ''
      this.#readProblem = `Cannot read ${file} (${reason}); it is kept with the suffix .damaged. Incidents older than the nodes' recordings are missing.`
    }
  }

  get problem(): string | undefined {
    return this.#writeProblem ?? this.#readProblem
  }

  /** A failed write is reported in `problem`, and retried by the next call. */
  save(incidents: readonly Incident[]): void {
    this.incidents = incidents
    const content = fingerprint(incidents)
    if (this.#file === undefined || content === this.#written) return
    try {
      if (this.#isDamaged && existsSync(this.#file)) renameSync(this.#file, `${this.#file}.damaged`)
      this.#isDamaged = false
      writeDurably(this.#file, JSON.stringify(incidents))
      this.#written = content
      this.#writeProblem = undefined
    } catch (error) {
      this.#writeProblem = `Cannot save the incident history; retrying: ${(error as Error).message}`
    }
  }
}

/** An ongoing incident in which nothing changes is written only once a minute. */
function fingerprint(incidents: readonly Incident[]): string {
  return JSON.stringify(incidents.map(one => ({ ...one, seenMs: Math.floor(one.seenMs / 60_000) })))
}
