/** Finds out whether a cluster of several members contains the current point, which none of its folders records (HD10). */
import { dataGroups, type GroupConfig } from '@synod/actors'
import { Failure } from '../../process/failure.ts'
import { cutThrough } from '../collect.ts'
import { positionAt, RangeEnded } from '../follow.ts'
import type { Asking } from '../requests.ts'
import type { ClusterAccess } from '../source.ts'
import type { Claim } from './claim.ts'
import type { Point } from './record.ts'

/** With `passed`, the group has the slot, but its entry cannot be compared. */
type Evidence = 'same' | 'different' | 'passed'

/** What a member tells its peers by gossip. */
export interface CheckReport {
  readonly holdsClaim: boolean
  readonly unverifiedFrom?: Point['slots'] | undefined
}

export class LogCheck {
  /** Set while nothing shows whether the cluster has the point. It then serves, but does not write to the prefix. */
  isInconclusive = false
  /** The last report of each peer. It is undefined if the peer has no bucket. */
  readonly peers = new Map<string, CheckReport | undefined>()
  readonly #claim: Pick<Claim, 'state' | 'record' | 'save'>
  readonly #cluster: () => Promise<ClusterAccess>

  constructor(claim: Pick<Claim, 'state' | 'record' | 'save'>, cluster: () => Promise<ClusterAccess>) {
    this.#claim = claim
    this.#cluster = cluster
  }

  /**
   * Call it while the cluster runs without its bucket. Disks from an older snapshot could otherwise pass the current point
   * with other writes, and discard the entry that shows it.
   */
  async recordStart(): Promise<void> {
    // The current point will move past the recorded slots, which would make every later check inconclusive.
    if (this.#isVerified) this.#claim.save({ unverifiedFrom: undefined })
    else await this.#startSlots().catch(ignoreUnavailable)
  }

  report(): CheckReport {
    const { unverifiedFrom } = this.#claim.record
    return { holdsClaim: this.#claim.state === 'hold', ...(unverifiedFrom && { unverifiedFrom }) }
  }

  /** Undefined while that is unknown. */
  contains(point: Point): Promise<boolean | undefined> {
    return this.#contains(point).catch(ignoreUnavailable)
  }

  async #contains(point: Point): Promise<boolean | undefined> {
    const { asker, map } = await this.#cluster()
    let isInconclusive = false
    for (const config of dataGroups(map)) {
      const slot = point.slots[config.group] ?? 0
      const evidence = await findSlot(asker, config, slot, point.checksums[config.group])
      if (evidence === 'different') return false
      if (evidence === 'same' || this.#isVerified) continue
      const ownStart = await this.#startSlots()
      const starts = [ownStart, ...[...this.peers.values()].map(report => report?.unverifiedFrom)]
      // This member may have started late. Every majority includes one that has served from the start.
      const heard = config.members.filter(
        member => member === asker.localNode || this.#hasReportedStart(member),
      )
      if (2 * heard.length <= config.members.length) return undefined
      isInconclusive ||= starts.some(start => start !== undefined && (start[config.group] ?? 0) < slot)
    }
    this.isInconclusive = isInconclusive
    return isInconclusive ? undefined : true
  }

  get #isVerified(): boolean {
    return [this.report(), ...this.peers.values()].some(report => report?.holdsClaim)
  }

  /** A peer without a bucket has no start to report. */
  #hasReportedStart(peer: string): boolean {
    const report = this.peers.get(peer)
    return report === undefined ? this.peers.has(peer) : report.unverifiedFrom !== undefined
  }

  async #startSlots(): Promise<Point['slots']> {
    const recorded = this.#claim.record.unverifiedFrom
    if (recorded !== undefined) return recorded
    const { asker, map } = await this.#cluster()
    const groups = dataGroups(map)
    const slots = await cutThrough(asker, groups)
    const unverifiedFrom = Object.fromEntries(groups.map(({ group }, at) => [group, slots[at] ?? 0]))
    this.#claim.save({ unverifiedFrom })
    return unverifiedFrom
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
