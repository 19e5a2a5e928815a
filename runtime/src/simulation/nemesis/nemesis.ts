/**
 * Draws faults from the seed and causes them, until it is stopped. Crashes and pauses hit at most a minority of the
 * nodes at once, so that the cluster keeps working. A mix may allow more.
 */
import { fairWeather } from '../network.ts'
import type { Random } from '../random.ts'
import type { Simulation } from '../simulation.ts'
import { diskFaults } from './disk-faults.ts'
import { type Fault, Field, type Victim } from './field.ts'
import { linkFaults } from './link-faults.ts'
import { type FaultKind, kindsOf, type NemesisMix, weatherKinds } from './mix.ts'
import { nodeFaults } from './node-faults.ts'
import { stateFaults } from './state-faults.ts'

const played: Readonly<Record<FaultKind, Fault>> = { ...linkFaults, ...nodeFaults, ...diskFaults }

const stateFaultEveryMs = 800

export class Nemesis {
  readonly #mix: NemesisMix
  readonly #field: Field
  readonly #faults: Fault[]

  constructor(sim: Simulation, mix: NemesisMix, random: Random, victim: Victim = () => undefined) {
    const { length } = sim.nodes
    this.#mix = mix
    this.#field = new Field(sim, random, mix.all ? length : Math.max(1, Math.ceil(length / 2) - 1), victim)
    this.#faults = this.#chosen(length)
  }

  start(): void {
    this.#changeWeather()
    this.#next(this.#faults, this.#mix.everyMs)
    this.#next(
      (this.#mix.stateFaults ?? []).map(kind => stateFaults[kind]),
      stateFaultEveryMs,
    )
  }

  /** Broken things stay broken; `heal` repairs them. */
  stop(): void {
    this.#field.close()
  }

  #next(faults: readonly Fault[], everyMs: number): void {
    if (faults.length === 0) return
    const { random } = this.#field
    // Exponentially distributed gaps, so that faults also come in quick succession.
    const gapMs = -Math.log(1 - random.next()) * everyMs
    this.#field.later(gapMs, () => {
      random.pick(faults)(this.#field)
      this.#next(faults, everyMs)
    })
  }

  #chosen(nodes: number): Fault[] {
    const kinds = this.#mix.faults.filter(kind => nodes > 1 || !(kind in linkFaults))
    const faults = kinds.map(kind => played[kind])
    const weather: readonly string[] = weatherKinds
    if (kindsOf(this.#mix).some(kind => weather.includes(kind))) faults.push(() => this.#changeWeather())
    return faults
  }

  #changeWeather(): void {
    const { random, sim } = this.#field
    const mix = this.#mix
    const upTo = (max: number) => (random.chance(0.7) ? random.next() * max : 0)
    const maxDelayMs = random.chance(0.5) ? mix.maxDelayMs : fairWeather.maxDelayMs
    sim.network.weather = {
      minDelayMs: fairWeather.minDelayMs,
      maxDelayMs,
      loss: upTo(mix.loss),
      duplicate: upTo(mix.duplicate),
      reorder: upTo(mix.reorder),
    }
  }
}
