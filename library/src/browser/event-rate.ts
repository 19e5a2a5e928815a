/** The limit on the events of a peer (../live/rooms/SPEC.md, PR10). The page applies it too, so that a loop does not cost it its connection. */

const eventsPerSecond = 20

export class EventRate {
  #credit = eventsPerSecond
  #atMs = Number.NEGATIVE_INFINITY

  admits(nowMs: number): boolean {
    this.#credit = Math.min(eventsPerSecond, this.#credit + ((nowMs - this.#atMs) * eventsPerSecond) / 1_000)
    this.#atMs = nowMs
    if (this.#credit < 1) return false
    this.#credit -= 1
    return true
  }
}
