/** Reads the snapshots of a subscription from the replica in this process. */

import type { Group } from '../groups/groups.ts'
import { type RangeName, snapshotRows } from '../groups/range.ts'
import type { Change } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import { cursorOf, placeOf } from '../replica/cursor.ts'
import { keyIndex } from '../replica/index-definitions.ts'
import type { RetainedChanges } from '../replica/retained-changes.ts'
import { tryRead } from '../replica/try-read.ts'
import type { Backlog } from './backlog.ts'
import type { Step } from './merge.ts'
import type { Snapshot } from './snapshot.ts'

export interface WatchPorts {
  readonly backlogs: RetainedChanges
  readonly group: Group
  readonly environment: Environment
  /** Resolves when the replica in this process has every change that was acknowledged before. */
  catchUp(): Promise<unknown>
}

const retryMs = 50
/** Between two batches, so that the event loop runs. */
const pauseMs = 1

export class LocalSource {
  readonly groupCount = 1
  readonly #ports: WatchPorts
  readonly #name: RangeName
  readonly #backlog: Backlog

  constructor(ports: WatchPorts, name: RangeName, backlog: Backlog) {
    this.#ports = ports
    this.#name = name
    this.#backlog = backlog
  }

  groupOf(): number {
    return 0
  }

  resume(after: unknown): Promise<void> | undefined {
    const { group, catchUp } = this.#ports
    const place = placeOf(after)
    if (place === undefined) return undefined
    const resume = (): undefined => {
      const known = group.feed.after(place)
      if (known !== undefined) this.#backlog.goOn(place.point, known)
    }
    // After a restart, this process may be behind that place. If it is of other data, no replica ever gets there.
    return place.point > group.feed.point ? catchUp().then(resume) : resume()
  }

  start(snapshot: Snapshot): Promise<void> | undefined {
    const { group, environment } = this.#ports
    const { feed } = group
    // A node without contents is waiting for its peers. This is the state at point 0, and another snapshot follows.
    const isEmpty =
      snapshot.batchBytes === 0 ||
      (this.#name.keys === '' && feed.contents === undefined && !feed.isRebuilding)
    const rows = isEmpty
      ? []
      : this.#read(() => snapshotRows(group, this.#name, snapshot.batchBytes) ?? 'tooLarge')
    if (rows === undefined) return environment.sleep(retryMs)
    if (rows !== 'tooLarge') snapshot.addAll(0, rows)
    this.#backlog.goOn(feed.point)
    return undefined
  }

  async extend(snapshot: Snapshot): Promise<void> {
    const { feed, indexes } = this.#ports.group
    feed.notice()
    // After a restart, the replica applies older commands again.
    const isCurrent = feed.point >= this.#backlog.position
    const page = isCurrent
      ? this.#read(() => indexes.seekKeys(this.#name.type, snapshot.nextRead().seek))
      : undefined
    if (page !== undefined) snapshot.addBatch(0, page.entries, page.more)
    if (!snapshot.hasPart) await this.#ports.environment.sleep(page === undefined ? retryMs : pauseMs)
  }

  step(changes: readonly Change[]): Step {
    const { place, point } = this.#ports.group.feed
    return { changes, cursor: cursorOf(place), sum: point }
  }

  /** Undefined if the replica cannot be read yet. */
  #read<Result>(read: () => Result): Result | undefined {
    const { feed } = this.#ports.group
    const isReady = !feed.isRebuilding && (this.#name.keys !== '' || feed.index(keyIndex.name) !== undefined)
    return isReady ? tryRead(read) : undefined
  }
}
