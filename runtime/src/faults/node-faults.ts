/** All that can be broken in a running node, by rules with one set of ids. */
import { type CrashRule, CrashSteps } from './crash-steps.ts'
import { FaultPlane, type FaultRule } from './plane.ts'
import { SlowDisk, type SlowDiskRule } from './slow-disk.ts'

export type NodeFaultRule = FaultRule | SlowDiskRule | CrashRule

export class NodeFaults {
  readonly messages = new FaultPlane()
  readonly disk = new SlowDisk()
  readonly crashes: CrashSteps

  /** `die` ends the process at a step, and does not return. */
  constructor(die: (rule: CrashRule) => void) {
    this.crashes = new CrashSteps(die)
  }

  /** Adds a rule, replacing one with the same id. Throws a `RangeError`, and changes nothing, if the rule is invalid. */
  add(rule: NodeFaultRule): void {
    NodeFaults.#check([rule])
    this.remove(rule.id)
    this.#put(rule)
  }

  /** Replaces all rules. Throws a `RangeError`, and changes nothing, if one of them is invalid. */
  replace(rules: readonly NodeFaultRule[]): void {
    NodeFaults.#check(rules)
    this.clear()
    for (const rule of rules) this.add(rule)
  }

  #put(rule: NodeFaultRule): void {
    if (rule.action === 'slow-disk') this.disk.add(rule)
    else if (rule.action === 'crash') this.crashes.add(rule)
    else this.messages.add(rule)
  }

  remove(id: string): boolean {
    return [this.messages, this.disk, this.crashes].some(part => part.remove(id))
  }

  clear(): void {
    for (const { id } of this.rules()) this.remove(id)
  }

  rules(): readonly NodeFaultRule[] {
    return [...this.messages.rules(), ...this.disk.rules(), ...this.crashes.rules()]
  }

  /** Without the rules that have expired. */
  activeRules(nowMs: number): readonly NodeFaultRule[] {
    return this.rules().filter(
      rule => rule.action === 'crash' || rule.endsAt === undefined || nowMs < rule.endsAt,
    )
  }

  /** Each part knows which of its rules are valid, so they are tried on parts that nobody uses. */
  static #check(rules: readonly NodeFaultRule[]): void {
    const trial = new NodeFaults(() => undefined)
    for (const rule of rules) trial.#put(rule)
  }
}
