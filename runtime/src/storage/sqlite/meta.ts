/** The node's own data in its file: its turn, its identity and its sightings of peers. Damage here is fatal. */

import { dirname } from 'node:path'
import type { NodeId } from '../../address.ts'
import { corruptionRemedy } from '../../remedies.ts'
import { rowChecksum } from '../checksum.ts'
import { decodeProgress, encodeProgress, type PeerProgressFields } from '../peer-progress-format.ts'
import { type Identity, type Sighting, StoreDamaged } from '../storage.ts'
import type { Statements } from './statements.ts'

/** Facts about the table of rows, written with each change to it. */
export interface TableState {
  readonly digest: number
  /** The last turn of which rows are in the table. The journal must reach at least this turn. */
  readonly begun: number
}

export class Meta {
  readonly #file: string
  readonly #statements: Statements

  constructor(file: string, statements: Statements) {
    this.#file = file
    this.#statements = statements
  }

  turn(): number {
    const turn = Number(this.#read('turn'))
    if (!Number.isSafeInteger(turn) || turn < 0) throw this.#damaged('turn')
    return turn
  }

  table(): TableState {
    const [digest, begun] = JSON.parse(this.#read('table')) as [number, number]
    return { digest, begun }
  }

  identity(): Identity | undefined {
    const identity = JSON.parse(this.#read('identity')) as Identity | null
    return identity ?? undefined
  }

  sightings(): Map<NodeId, Sighting> {
    const sightings = new Map<NodeId, Sighting>()
    for (const [node, value, crc] of this.#statements.sightings.all()) {
      // One bit distinguishes a text from a blob with the same bytes. A search by name would then not find it.
      const named = typeof node === 'string'
      if (!named || rowChecksum('sightings', node, value) !== crc) throw this.#damaged(`sighting of ${node}`)
      sightings.set(node as NodeId, decodeProgress(JSON.parse(value) as PeerProgressFields))
    }
    return sightings
  }

  writeTurn(turn: number): void {
    this.#write('turn', String(turn))
  }

  writeTable({ digest, begun }: TableState): void {
    this.#write('table', JSON.stringify([digest, begun]))
  }

  writeIdentity(identity: Identity): void {
    this.#write('identity', JSON.stringify(identity))
  }

  writeSighting(node: NodeId, sighting: Sighting): void {
    const value = JSON.stringify(encodeProgress(sighting))
    this.#statements.putSighting.run(node, value, rowChecksum('sightings', node, value))
  }

  #read(name: string): string {
    const row = this.#statements.getMeta.get(name)
    if (!row || rowChecksum('meta', name, row[0]) !== row[1]) throw this.#damaged(name)
    return row[0]
  }

  #write(name: string, value: string): void {
    this.#statements.putMeta.run(name, value, rowChecksum('meta', name, value))
  }

  #damaged(name: string): StoreDamaged {
    return new StoreDamaged(
      `${this.#file}: the node's own ${name} is corrupt; ${corruptionRemedy(dirname(this.#file))}`,
    )
  }
}
