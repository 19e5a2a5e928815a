/**
 * Knows for how long the cluster has been at rest: no group has applied a command. Elections are no commands, and a node
 * that does not answer for a moment changes nothing.
 */
import type { GroupNow, NodeNow } from '../node/status/node-status.ts'

export class Rest {
  /** Grows with each look that finds new commands. */
  moves = 0
  /** Grows with each node that answers again. It may have lost something meanwhile. */
  returns = 0
  /** Group → how many commands any member has applied. */
  readonly #commands = new Map<string, number>()
  #answering: ReadonlySet<string> = new Set()
  #since = performance.now()
  #leading = ''
  #ledSince = performance.now()

  get forMs(): number {
    return performance.now() - this.#since
  }

  /** [VF10] The part of `forMs` in which each group has had the same leader. */
  get ledForMs(): number {
    return Math.min(this.forMs, performance.now() - this.#ledSince)
  }

  /** That all groups have applied. */
  get commands(): number {
    return [...this.#commands.values()].reduce((sum, count) => sum + count, 0)
  }

  look(answers: readonly NodeNow[]): void {
    const members = answers.flatMap(({ groups }) => groups)
    this.#lookAtLeaders(members)
    let hasMoved = false
    for (const { group, member } of members) {
      const commands = member?.commands ?? 0
      if (commands <= (this.#commands.get(group) ?? -1)) continue
      this.#commands.set(group, commands)
      hasMoved = true
    }
    if (hasMoved) {
      this.moves++
      this.#since = performance.now()
    }
    if (answers.some(({ node }) => !this.#answering.has(node))) this.returns++
    this.#answering = new Set(answers.map(({ node }) => node))
  }

  #lookAtLeaders(members: readonly GroupNow[]): void {
    const leaders = members.filter(({ member }) => member?.role === 'leader')
    const led = new Set(leaders.map(({ group }) => group))
    const leading = leaders.map(({ group, member }) => `${group} ${member?.ballot}`).join()
    if (leading !== this.#leading || members.some(({ group }) => !led.has(group)))
      this.#ledSince = performance.now()
    this.#leading = leading
  }
}
