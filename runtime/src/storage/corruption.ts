/** The error for a corrupt row. `DamagedRow` is its released name. */

import { dirname } from 'node:path'
import type { ActorId } from '../address.ts'
import { corruptionRemedy } from '../remedies.ts'
import { StoreDamaged } from './storage.ts'

/** A row that fails its checksum. In the table, rewriting it repairs it. In the journal (`turn`), the file is rejected. */
export class DamagedRow extends StoreDamaged {
  override readonly name: string = 'DamagedRow'
  readonly file: string
  readonly actor: ActorId
  readonly key: string

  constructor(file: string, actor: ActorId, key: string, turn?: number) {
    const how =
      turn === undefined
        ? 'its checksum does not match'
        : `the checksum of turn ${turn} shows a flipped bit in this row`
    super(
      `${file}: the row ${JSON.stringify(key)} of actor ${actor} is corrupt (${how}); ${corruptionRemedy(dirname(file))}`,
    )
    this.file = file
    this.actor = actor
    this.key = key
  }
}
