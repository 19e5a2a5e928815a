/**
 * Reports this node's step in a rotation of the cluster secret, and names a skipped step
 * (docs/how-to/secure.md). Authentication does not depend on anything here.
 *
 * The configuration alone cannot distinguish steps 1 and 2, because it does not say which secret is the old one. So the
 * data folder keeps a checksum of the last secret that the node used on its own. The checksum is salted, has only 16
 * bits so that it cannot confirm a guess, and never leaves the folder.
 */
import { randomBytes, scryptSync } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type AlignedInterval, alignedInterval, type LinkStatus } from '@synod/runtime/host'
import { z } from 'zod'
import type { NodeConfig } from '../config/config.ts'
import { writeDurably } from '../process/durable-file.ts'
import { codeOf } from '../process/failure.ts'
import type { Log } from './logging/log.ts'

export interface SecretStatus {
  /** 0: never rotated. Null: the node has two secrets, and no record of which is the old one. */
  readonly step: 0 | 1 | 2 | 3 | null
  /** When the node last completed step 3. */
  readonly rotatedAtMs: number | null
  /** One entry for each peer whose secrets do not match. */
  readonly problems: readonly string[]
}

const recordSchema = z.object({ salt: z.string(), checksum: z.string(), rotatedAtMs: z.number().nullable() })
type SecretRecord = z.infer<typeof recordSchema>
type Settings = Pick<NodeConfig, 'node' | 'data' | 'secret' | 'acceptedSecret'>

const checkIntervalMs = 1_000

export class SecretRotation {
  readonly #settings: Settings
  readonly #links: () => readonly LinkStatus[]
  readonly #log: Log
  readonly #file: string
  readonly #step: SecretStatus['step']
  readonly #rotatedAtMs: number | null
  readonly #timer: AlignedInterval
  #isUnsaved: boolean
  #problems: readonly string[] = []

  constructor(settings: Settings, links: () => readonly LinkStatus[], log: Log) {
    this.#settings = settings
    this.#links = links
    this.#log = log
    this.#file = join(settings.data, 'rotation.json')
    const record = this.#load()
    const isRecorded = (key: string): boolean =>
      record !== undefined && checksumOf(key, record.salt) === record.checksum
    const { secret, acceptedSecret = secret } = settings
    const hasOneSecret = acceptedSecret === secret
    this.#isUnsaved = hasOneSecret && !isRecorded(secret)
    this.#rotatedAtMs = record === undefined ? null : this.#isUnsaved ? Date.now() : record.rotatedAtMs
    if (hasOneSecret) this.#step = this.#rotatedAtMs === null ? 0 : 3
    else if (isRecorded(secret)) this.#step = 1
    else this.#step = isRecorded(acceptedSecret) ? 2 : null
    this.#timer = alignedInterval(() => this.#check(), checkIntervalMs)
  }

  status(): SecretStatus {
    this.#check()
    return { step: this.#step, rotatedAtMs: this.#rotatedAtMs, problems: this.#problems }
  }

  stop(): void {
    this.#timer.stop()
  }

  #check(): void {
    const links = this.#links()
    const down = links.filter(({ state }) => state !== 'connected')
    // A secret that no majority accepts is a mistake, and must not replace the record.
    if (this.#isUnsaved && links.length > 0 && down.length <= links.length / 2) this.#save()
    const problems = down
      .filter(({ lastCloseCause }) => lastCloseCause === 'badSecret')
      .map(({ peer }) => `${this.#settings.node} and ${peer} have no matching secret: ${this.#remedy(peer)}`)
    for (const problem of problems) if (!this.#problems.includes(problem)) this.#log('error', problem, {})
    this.#problems = problems
  }

  #remedy(peer: string): string {
    const { node } = this.#settings
    const first = 'step 1 of the rotation (accept the new secret)'
    const second = 'step 2 of the rotation (send the new secret)'
    if (this.#step === 1)
      return `${node} still sends the old one; complete ${second} on all nodes before step 3, with the same new secret`
    if (this.#step === 2)
      return `${peer} does not accept the new one; complete ${first} on all nodes before step 2`
    if (this.#step === 3 && this.#isUnsaved)
      return `${node} accepts only its new one; complete ${first} and then ${second} on all nodes before step 3`
    if (this.#step === null) return `complete ${first} on all nodes, and then ${second}`
    return `use the same secret on all nodes; to change it, begin with ${first} on all nodes`
  }

  #load(): SecretRecord | undefined {
    try {
      return recordSchema.parse(JSON.parse(readFileSync(this.#file, 'utf8')))
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') this.#warn('read', error)
      return undefined
    }
  }

  #save(): void {
    this.#isUnsaved = false
    const salt = randomBytes(16).toString('hex')
    const checksum = checksumOf(this.#settings.secret, salt)
    try {
      writeDurably(this.#file, JSON.stringify({ salt, checksum, rotatedAtMs: this.#rotatedAtMs }))
    } catch (error) {
      this.#warn('write', error)
    }
  }

  #warn(action: string, err: unknown): void {
    this.#log('warn', `cannot ${action} ${this.#file}; status may not show the secret rotation step`, { err })
  }
}

function checksumOf(secret: string, salt: string): string {
  return scryptSync(secret, salt, 2, { cost: 4096 }).toString('hex')
}
