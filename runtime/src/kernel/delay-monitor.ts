/** Measures how much the disk and the event loop delay this node (KN52 to KN54). */
import { type Delays, isSlow, type NodeDelays, normalDelays, slowFactor } from '../delays.ts'

/** The disk's delay is the median of this many commits, as long as the last one is recent. */
const sampledCommits = 5
const sampleLifeMs = 10_000
/** A running commit counts from this age on. */
const stalledCommitMs = 1_000
/** Shorter pauses are normal. Longer ones count as the maximum, so that one of them fades quickly. */
const pauseMs = { min: 100, max: 1_500 }
const pauseDecayMs = 10_000
const probeIntervalMs = 50
const holdMs = { first: 10_000, max: 160_000 }
/** After this time without a slow period, the hold starts again at its first length. */
const forgetMs = 300_000

/** The worst delay of a slow period. It is held for a time that doubles with each further period. */
class Peak {
  readonly #slowMs: number
  #ms = 0
  #holdMs = 0
  #untilMs = Number.NEGATIVE_INFINITY

  constructor(normalMs: number) {
    this.#slowMs = slowFactor * normalMs
  }

  observe(ms: number, nowMs: number): void {
    if (ms < this.#slowMs) return
    if (nowMs >= this.#untilMs) {
      this.#holdMs = nowMs - this.#untilMs < forgetMs ? Math.min(2 * this.#holdMs, holdMs.max) : holdMs.first
      this.#ms = 0
    }
    if (slowFactor * ms < this.#ms) return
    this.#ms = Math.max(this.#ms, ms)
    this.#untilMs = nowMs + this.#holdMs
  }

  at(nowMs: number): number {
    return nowMs < this.#untilMs ? this.#ms : 0
  }
}

export class DelayMonitor {
  /** As of the start of the latest turn. Undefined while both delays are normal. */
  delays: NodeDelays | undefined
  /** After a pause, a turn is due by then even without work, so that an idle node notices further pauses. */
  probeMs: number = Number.POSITIVE_INFINITY
  readonly #commitsMs: number[] = new Array(sampledCommits).fill(0)
  #medianMs = 0
  #lastCommitMs = 0
  #pausesMs = 0
  #lastPauseMs = 0
  readonly #disk = new Peak(normalDelays.diskMs)
  readonly #loop = new Peak(normalDelays.loopMs)

  commitEnded(tookMs: number, nowMs: number): void {
    const samples = this.#commitsMs
    if (nowMs - this.#lastCommitMs > sampleLifeMs) samples.fill(0)
    samples.shift()
    samples.push(tookMs)
    this.#lastCommitMs = nowMs
    const isNormal = this.#medianMs === 0 && tookMs <= normalDelays.diskMs
    const medianMs = isNormal ? 0 : (samples.toSorted((one, other) => one - other)[sampledCommits >> 1] ?? 0)
    this.#medianMs = medianMs > normalDelays.diskMs ? medianMs : 0
  }

  /** `lateMs`: for how long the turn was overdue. `commitAgeMs`: of the running commit, or 0. */
  turnBegan(lateMs: number, commitAgeMs: number, nowMs: number): void {
    if (lateMs >= pauseMs.min) {
      this.#pausesMs = this.#loopMs(nowMs) + Math.min(lateMs, pauseMs.max)
      this.#lastPauseMs = nowMs
      this.#loop.observe(this.#pausesMs, nowMs)
    }
    const medianMs = nowMs - this.#lastCommitMs > sampleLifeMs ? 0 : this.#medianMs
    const diskMs = Math.max(medianMs, commitAgeMs >= stalledCommitMs ? commitAgeMs : 0)
    this.#disk.observe(diskMs, nowMs)
    const current: Delays = { diskMs: Math.round(diskMs), loopMs: Math.round(this.#loopMs(nowMs)) }
    const recent: Delays = {
      diskMs: Math.round(Math.max(diskMs, this.#disk.at(nowMs))),
      loopMs: Math.round(Math.max(current.loopMs, this.#loop.at(nowMs))),
    }
    this.probeMs = current.loopMs >= pauseMs.min / 2 ? nowMs + probeIntervalMs : Number.POSITIVE_INFINITY
    this.delays = isSlow(recent, 1) ? { current, recent } : undefined
  }

  #loopMs(nowMs: number): number {
    return this.#pausesMs === 0 ? 0 : this.#pausesMs * Math.exp((this.#lastPauseMs - nowMs) / pauseDecayMs)
  }
}
