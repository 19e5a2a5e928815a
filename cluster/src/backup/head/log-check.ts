/** Finds out whether a cluster of several members contains the current point, when this folder does not record it (HD10). */
import { dataGroups, type GroupConfig } from '@synod/actors'
import type { Mark } from '../../config/history.ts'
import { Failure } from '../../process/failure.ts'
import { cutThrough } from '../collect.ts'
import { positionAt, RangeEnded } from '../follow.ts'
import type { Asking } from '../requests.ts'
import type { ClusterAccess } from '../source.ts'
import type { Claim } from './claim.ts'
import { hasMark } from './decision.ts'
import type { Point } from './record.ts'

/** With `passed`, the group has the slot, but its entry cannot be compared. */
type Evidence = 'same' | 'different' | 'passed'

/** What a member tells its peers by gossip. */
export interface CheckReport {
  /** The ID of its process. */
  readonly writer: string
  /** The points that its folder records. */
  readonly marks: readonly Mark[]
}

const maxPeerWriters = 256

export class LogCheck {
  /** Set while nothing shows whether the cluster has the point. It then serves, but does not write to the prefix. */
  isInconclusive = false
  readonly #peerMarks = new Map<string, readonly Mark[]>()
  /** The processes that have run in one cluster with this one. All their points come from its logs. */
  #peerWriters: readonly string[] = []
  readonly #claim: Pick<Claim, 'id' | 'record'>
  readonly #cluster: () => Promise<ClusterAccess>

  constructor(claim: Pick<Claim, 'id' | 'record'>, cluster: () => Promise<ClusterAccess>) {
    this.#claim = claim
    this.#cluster = cluster
  }

  report(): CheckReport {
    return { writer: this.#claim.id, marks: this.#claim.record.marks }
  }

  /** `report` is undefined if the peer has no bucket. */
  onReport(peer: string, report: CheckReport | undefined): void {
    this.#peerMarks.set(peer, report?.marks ?? [])
    if (report !== undefined && !this.#peerWriters.includes(report.writer))
      this.#peerWriters = [...this.#peerWriters, report.writer].slice(-maxPeerWriters)
  }

  /** Undefined while that is unknown. */
  async contains(point: Point, mark: Mark): Promise<boolean | undefined> {
    const isRecorded =
      this.#peerWriters.includes(mark.writer) || hasMark([...this.#peerMarks.values()].flat(), mark)
    const isContained = isRecorded || (await this.#isInLogs(point).catch(ignoreUnavailable))
    if (isContained !== undefined) this.isInconclusive = false
    return isContained
  }

  /** A slot number alone shows nothing, because a copy of the cluster can pass it with other writes. */
  async #isInLogs(point: Point): Promise<boolean | undefined> {
    const { asker, map } = await this.#cluster()
    const unknown: GroupConfig[] = []
    for (const config of dataGroups(map)) {
      const slot = point.slots[config.group] ?? 0
      const evidence =
        slot === 0 ? 'same' : await findSlot(asker, config, slot, point.checksums[config.group])
      if (evidence === 'different') return false
      if (evidence === 'passed') unknown.push(config)
    }
    if (unknown.length === 0) return true
    // The first reports of the peers usually settle it, so the operator is not alerted before they arrive.
    this.isInconclusive = this.#peerMarks.size > 0 || unknown.some(({ members }) => members.length === 1)
    return undefined
  }
}

/** The cluster has no majority now, which its health status reports. The next step asks again. */
function ignoreUnavailable(error: unknown): undefined {
  if (!(error instanceof Failure)) throw error
}

/** `different` stops the cluster, so it needs another entry in the slot, or a confirmed leader that is behind it. */
async function findSlot(
  asker: Asking,
  config: GroupConfig,
  slot: number,
  checksum: number | undefined,
): Promise<Evidence> {
  const lookUp = async (): Promise<Evidence | undefined> => {
    try {
      const [, found] = await positionAt(asker, config, slot)
      if (checksum === undefined) return 'passed'
      return found === checksum ? 'same' : 'different'
    } catch (error) {
      return error instanceof RangeEnded ? 'passed' : ignoreUnavailable(error)
    }
  }
  const evidence = await lookUp()
  if (evidence !== undefined) return evidence
  const [last = 0] = await cutThrough({ ...asker, lastSlots: undefined }, [config])
  if (last >= slot) throw new Failure(`${config.group}: no member returned log slot ${slot}`)
  return (await lookUp()) ?? 'different'
}
