/** Measures for how long no group has applied a command. Elections and missed polls do not end an idle period. */
import type { GroupStatusReport, NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'

export class IdleDetector {
  /** Counts the polls that found new commands. */
  changes = 0
  /** Counts the polls in which a node responded again. It may have lost data meanwhile. */
  reconnects = 0
  /** By group: the highest command count of any member. */
  readonly #commands = new Map<string, number>()
  #responding: ReadonlySet<string> = new Set()
  #since = performance.now()
  #leading = ''
  #ledSince = performance.now()

  get forMs(): number {
    return performance.now() - this.#since
  }

  /** The part of `forMs` in which each group has had the same leader. */
  get ledForMs(): number {
    return Math.min(this.forMs, performance.now() - this.#ledSince)
  }

  /** The total over all groups. */
  get commands(): number {
    return [...this.#commands.values()].reduce((sum, count) => sum + count, 0)
  }

  observe(responses: readonly NodeStatusReport[]): void {
    const members = responses.flatMap(({ groups }) => groups)
    this.#observeLeaders(members)
    let hasChanged = false
    for (const { group, member } of members) {
      const commands = member?.commands ?? 0
      if (commands <= (this.#commands.get(group) ?? -1)) continue
      this.#commands.set(group, commands)
      hasChanged = true
    }
    if (hasChanged) {
      this.changes++
      this.#since = performance.now()
    }
    if (responses.some(({ node }) => !this.#responding.has(node))) this.reconnects++
    this.#responding = new Set(responses.map(({ node }) => node))
  }

  #observeLeaders(members: readonly GroupStatusReport[]): void {
    const leaders = members.filter(({ member }) => member?.role === 'leader')
    const led = new Set(leaders.map(({ group }) => group))
    const leading = leaders.map(({ group, member }) => `${group} ${member?.ballot}`).join()
    if (leading !== this.#leading || members.some(({ group }) => !led.has(group)))
      this.#ledSince = performance.now()
    this.#leading = leading
  }
}
