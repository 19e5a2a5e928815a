/** For each value, which of the unplaced steps must see it, must not see it, or write it. */
import { Earliest } from './earliest.ts'
import type { RegisterStep } from './register-model.ts'

const sees = (step: RegisterStep) => step.effect === 'read' || step.effect === 'swap'
const moves = (step: RegisterStep) => step.effect === 'write' || step.effect === 'swap'

export class Demand {
  readonly #steps: readonly RegisterStep[]
  /** The steps below this index are required, the others optional. */
  readonly #required: number
  /**
   * Per value: the remaining required steps that need it, the remaining optional swaps that need it, and the
   * remaining refusals of it.
   */
  readonly #needed: Int32Array
  readonly #optionalNeeds: Int32Array
  readonly #refused: Int32Array
  #refusalsLeft = 0
  /** Required steps that need a value, by return; all steps that write one, by call. */
  readonly #observers: Earliest
  readonly #bringers: Earliest

  constructor(steps: readonly RegisterStep[], required: number, values: number) {
    this.#steps = steps
    this.#required = required
    this.#needed = new Int32Array(values)
    this.#optionalNeeds = new Int32Array(values)
    this.#refused = new Int32Array(values)
    this.#observers = new Earliest(
      steps.length,
      values,
      i => (i < required && sees(this.#step(i)) ? this.#step(i).from : -1),
      i => this.#step(i).return,
    )
    this.#bringers = new Earliest(
      steps.length,
      values,
      i => (moves(this.#step(i)) ? this.#step(i).to : -1),
      i => this.#step(i).call,
    )
    for (let i = 0; i < steps.length; i++) this.#count(i, 1)
  }

  place(index: number): void {
    this.#observers.place(index)
    this.#bringers.place(index)
    this.#count(index, -1)
  }

  undo(index: number): void {
    const { from, to } = this.#step(index)
    this.#observers.undo(index, from)
    this.#bringers.undo(index, to)
    this.#count(index, 1)
  }

  /** No remaining step has to see the value. */
  isUnseen(value: number): boolean {
    return this.#needed[value] === 0 && this.#optionalNeeds[value] === 0
  }

  isRefused(value: number): boolean {
    return this.#refused[value] !== 0
  }

  get anyRefusal(): boolean {
    return this.#refusalsLeft !== 0
  }

  /** Rule 2: before the first step that must see the present state returns, some step must be able to restore it. */
  leavesSomebodyBehind(mover: number, state: number): boolean {
    const { from, to } = this.#step(mover)
    if (to === state) return false
    this.#observers.place(mover)
    const observer = this.#observers.first(state)
    this.#observers.undo(mover, from)
    if (observer < 0) return false
    const bringer = this.#bringers.first(state)
    return bringer < 0 || this.#step(bringer).call > this.#step(observer).return
  }

  #count(index: number, by: 1 | -1): void {
    const { effect, from } = this.#step(index)
    if (effect === 'read' || effect === 'swap') {
      const needs = index < this.#required ? this.#needed : this.#optionalNeeds
      needs[from] = (needs[from] as number) + by
    } else if (effect === 'refuse') {
      this.#refused[from] = (this.#refused[from] as number) + by
      this.#refusalsLeft += by
    }
  }

  #step(index: number): RegisterStep {
    return this.#steps[index] as RegisterStep
  }
}
