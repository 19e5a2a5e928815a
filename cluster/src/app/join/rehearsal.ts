/** [LA8] Where a program that runs under the launcher keeps its backups. */
import { mkdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { hashOf } from '../../backup/head/folder-record.ts'
import { namesObject } from '../../backup/storage/storage.ts'
import { isBucket } from '../../config/backup.ts'
import type { NodeConfig } from '../../config/config.ts'
import { redirected, redirectionNotice, rehearsalVariable } from '../../config/rehearsal.ts'
import type { Parts } from '../../node/host.ts'
import type { Log } from '../../node/logging/log.ts'

export class Rehearsal {
  readonly #folder: string

  /** Undefined without a launcher, and with `--real-backups`. A further cluster of the program gets a folder of its own. */
  static of({ data }: NodeConfig, isLaunchedMember: boolean): Rehearsal | undefined {
    const folder = process.env[rehearsalVariable]
    return folder ? new Rehearsal(isLaunchedMember ? folder : join(folder, hashOf(data))) : undefined
  }

  private constructor(folder: string) {
    this.#folder = folder
  }

  /** The settings with which the node starts instead. */
  confine(config: NodeConfig, parts: Parts, log: Log): [NodeConfig, Parts] {
    const { backup } = config
    const { restore, ...others } = parts
    if (restore) log('warn', 'restore is ignored, unless synod start has --real-backups', {})
    if (backup) log('warn', redirectionNotice(backup.folder, this.#folder), {})
    return [{ ...config, backup: backup && redirected(backup, this.#folder) }, others]
  }

  /** For `app.backup`. A local file stays where the program expects to read it. */
  targetOf(location: string): string {
    if (!isBucket(location)) return location
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 })
    return join(this.#folder, `manual.${namesObject(location) ? basename(location) : 'synod'}`)
  }
}
