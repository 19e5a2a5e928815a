/** Crashes at a step, as data: the node dies when its actors handle a certain message for the k-th time. */
import { messageType, type TurnSteps } from '../kernel/ports.ts'

/**
 * `before`: the message has arrived, and no actor has handled it. `handled`: the turn has handled it, but nothing is on
 * disk, and nothing has left the node. `committed`: the turn is on disk, and the messages that waited for this have not
 * left. The messages of a turn share its commit, so the first two steps also lose the earlier messages of that turn.
 */
export type CrashStep = 'before' | 'handled' | 'committed'

export interface CrashRule {
  readonly id: string
  readonly action: 'crash'
  /** The message's `type`, whoever sent it. */
  readonly messageType: string
  /** Only messages to this group's actors count. */
  readonly group?: string
  /** 1: the next such message. Counting starts when the node receives the rule, so again after a restart or a pause. */
  readonly count: number
  readonly when: CrashStep
}

interface ActiveRule {
  readonly rule: CrashRule
  handled: number
}

export class CrashSteps implements TurnSteps {
  readonly #die: (rule: CrashRule) => void
  #rules: ActiveRule[] = []
  /** Their message was handled in the running turn. */
  #due: CrashRule[] = []

  /** `die` must not return. */
  constructor(die: (rule: CrashRule) => void) {
    this.#die = die
  }

  /** Throws a `RangeError` if the rule is invalid. */
  add(rule: CrashRule): void {
    if (!Number.isSafeInteger(rule.count) || rule.count < 1) {
      throw new RangeError(`fault ${rule.id}: count ${rule.count} must be a whole number from 1`)
    }
    this.#rules.push({ rule, handled: 0 })
  }

  remove(id: string): boolean {
    const before = this.#rules.length
    this.#rules = this.#rules.filter(({ rule }) => rule.id !== id)
    return this.#rules.length < before
  }

  rules(): readonly CrashRule[] {
    return this.#rules.map(({ rule }) => rule)
  }

  handling(group: string | undefined, message: unknown): void {
    if (this.#rules.length === 0) return
    const type = messageType({ message })
    for (const one of this.#rules) {
      const { rule } = one
      if (rule.messageType !== type || (rule.group !== undefined && rule.group !== group)) continue
      if (++one.handled !== rule.count) continue
      if (rule.when === 'before') this.#die(rule)
      else this.#due.push(rule)
    }
  }

  handled(): boolean {
    this.#reached('handled')
    return this.#due.length > 0
  }

  committed(): void {
    this.#reached('committed')
  }

  #reached(step: CrashStep): void {
    const rule = this.#due.find(({ when }) => when === step)
    if (rule !== undefined) this.#die(rule)
  }
}
