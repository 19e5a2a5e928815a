/** The search's only mutable state, with a trail to undo: the placed operations, and the possible next ones. */
import { Demand } from './register-demand.ts'
import type { RegisterStep } from './register-model.ts'
import { OptionalSteps } from './register-optional.ts'
import { Timeline } from './register-timeline.ts'

const anyState = -1

export class SearchState {
  /** How many operations were placed in all, including undone ones. */
  placements = 0
  trailLength = 0
  /** The steps that returned, ordered by call, followed by the optional ones, ordered by call. */
  readonly #steps: readonly RegisterStep[]
  readonly #required: number
  #state: number
  readonly #timeline: Timeline
  readonly #optional: OptionalSteps
  readonly #demand: Demand
  readonly #trail: Int32Array
  readonly #trailState: Int32Array

  /** Found by `settle`: the possible next steps that change the state, and the values that open steps wait for. */
  #movers: number[] = []
  #waiting: number[] = []
  #refusalWaits = false
  #frontier = -1

  constructor(steps: readonly RegisterStep[], initial: number, values: number) {
    const byCall = (a: RegisterStep, b: RegisterStep) => a.call - b.call
    const required = steps.filter(step => step.return !== Infinity).sort(byCall)
    const optional = steps.filter(step => step.return === Infinity).sort(byCall)
    this.#steps = [...required, ...optional]
    this.#required = required.length
    this.#state = initial
    this.#timeline = new Timeline(required)
    this.#optional = new OptionalSteps(optional, required.length)
    this.#demand = new Demand(this.#steps, required.length, values)
    this.#trail = new Int32Array(this.#steps.length)
    this.#trailState = new Int32Array(this.#steps.length)
  }

  /** Places all steps that fit and change nothing (rule 1). Returns true if everything is placed. */
  settle(): boolean {
    this.#movers = []
    this.#waiting = []
    this.#refusalWaits = false
    let before = Timeline.start
    for (;;) {
      const position = this.#timeline.after(before)
      if (position === this.#timeline.end) {
        this.#frontier = -1
        return true
      }
      const event = this.#timeline.event(position)
      if (event < 0) {
        this.#frontier = ~event
        return false
      }
      // A placed step is unlinked, so `before` now leads to the next one.
      if (!this.#look(event)) before = position
    }
  }

  /** When the first open step returns. Everything that returned earlier is placed. Valid after `settle`. */
  get mustReturnBy(): number {
    return this.#step(this.#frontier).return
  }

  /** The possible next steps, the most promising first. Valid after `settle`. */
  candidates(): number[] {
    const found: number[] = []
    for (const mover of this.#withoutEquals(this.#movers)) {
      if (this.#demand.leavesSomebodyBehind(mover, this.#state)) continue
      if (this.#harmless(mover)) return [mover]
      found.push(mover)
    }
    found.sort((a, b) => this.#rank(a) - this.#rank(b) || this.#step(a).return - this.#step(b).return)
    return [...found, ...this.#optionalCandidates()]
  }

  place(index: number): void {
    const step = this.#step(index)
    this.#trail[this.trailLength] = index
    this.#trailState[this.trailLength] = this.#state
    this.trailLength++
    this.placements++
    this.#demand.place(index)
    if (index < this.#required) this.#timeline.place(index)
    else this.#optional.toggle(index)
    if (step.effect === 'write' || step.effect === 'swap') this.#state = step.to
  }

  undoTo(length: number): void {
    while (this.trailLength > length) {
      this.trailLength--
      const index = this.#trail[this.trailLength] as number
      this.#state = this.#trailState[this.trailLength] as number
      this.#demand.undo(index)
      if (index < this.#required) this.#timeline.undo(index)
      else this.#optional.toggle(index)
    }
  }

  /** Equal for two configurations with the same possible continuations. */
  configuration(): string {
    const open: number[] = [this.#state]
    let position: number = Timeline.start
    do {
      position = this.#timeline.after(position)
      open.push(this.#timeline.event(position))
    } while (position !== this.#timeline.end && this.#timeline.event(position) >= 0)
    const { used } = this.#optional
    return used === '' ? open.join() : `${open.join()};${used}`
  }

  order(): RegisterStep[] {
    return Array.from(this.#trail.subarray(0, this.trailLength), index => this.#step(index))
  }

  #step(index: number): RegisterStep {
    return this.#steps[index] as RegisterStep
  }

  /** Returns true if the step was placed. */
  #look(index: number): boolean {
    const { effect, from } = this.#step(index)
    switch (effect) {
      case 'read':
        if (from !== this.#state) {
          this.#waiting.push(from)
          return false
        }
        this.place(index)
        return true
      case 'refuse':
        if (from === this.#state) {
          this.#refusalWaits = true
          return false
        }
        this.place(index)
        return true
      case 'swap':
        if (from === this.#state) this.#movers.push(index)
        else this.#waiting.push(from)
        return false
      case 'write':
        this.#movers.push(index)
        return false
    }
  }

  /** Rule 4. */
  #withoutEquals(movers: readonly number[]): number[] {
    if (movers.length < 2) return [...movers]
    const firstToReturn = new Map<number, number>()
    for (const mover of movers) {
      const { effect, to } = this.#step(mover)
      const kind = effect === 'write' ? to : ~to
      const other = firstToReturn.get(kind)
      if (other === undefined || this.#step(mover).return < this.#step(other).return)
        firstToReturn.set(kind, mover)
    }
    return [...firstToReturn.values()]
  }

  /** Rule 5. */
  #harmless(mover: number): boolean {
    const { effect, to } = this.#step(mover)
    const demand = this.#demand
    return effect === 'write' && !demand.anyRefusal && demand.isUnseen(to) && demand.isUnseen(this.#state)
  }

  /**
   * Ranks the candidates. The step that must return next decides. A swap is taken while it fits. A write always fits,
   * so it is kept until it is needed.
   */
  #rank(index: number): number {
    const { effect, from } = this.#step(this.#frontier)
    const step = this.#step(index)
    if (effect === 'refuse' ? step.to !== from : effect !== 'write' && step.to === from) return 0
    if (step.effect === 'swap') return 1
    return index === this.#frontier ? 2 : 3
  }

  /** Rule 3. An optional swap that writes a wanted value may itself wait for another value. */
  #optionalCandidates(): number[] {
    if (this.#optional.isEmpty || (this.#waiting.length === 0 && !this.#refusalWaits)) return []
    const found: number[] = []
    const wanted = new Set(this.#waiting)
    if (this.#refusalWaits) this.#wantAnyOther(wanted)
    for (const value of wanted) {
      if (value === this.#state) continue
      // Rule 4: of optional steps with the same effect, only the first counts.
      const seen = new Set<number>()
      for (const index of this.#optional.bringing(value)) {
        const { effect, from, call } = this.#step(index)
        if (call > this.mustReturnBy) break
        const needs = effect === 'swap' ? from : anyState
        if (this.#optional.isUsed(index) || seen.has(needs)) continue
        seen.add(needs)
        if (needs !== anyState && needs !== this.#state) wanted.add(needs)
        else if (!this.#demand.leavesSomebodyBehind(index, this.#state)) found.push(index)
      }
    }
    return found
  }

  /**
   * A refused swap waits for any state except the present one. Values that no step has to see and no other refusal
   * excludes are equivalent, so one of them is enough.
   */
  #wantAnyOther(wanted: Set<number>): void {
    let someOther = false
    for (const [value, steps] of this.#optional.byValue()) {
      if (value === this.#state) continue
      if (this.#demand.isUnseen(value) && !this.#demand.isRefused(value)) {
        const usable = steps.some(index => this.#usableWrite(index))
        if (someOther && usable) continue
        someOther ||= usable
      }
      wanted.add(value)
    }
  }

  #usableWrite(index: number): boolean {
    const { effect, call } = this.#step(index)
    return effect === 'write' && !this.#optional.isUsed(index) && call <= this.mustReturnBy
  }
}
