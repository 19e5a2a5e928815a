/** Reports concurrent jobs of one kind as one activity. */
import type { Activities } from '@synod/runtime/protocol'

export class SharedActivity {
  readonly #name: string
  readonly #activities: Activities
  #jobs = 0
  #rows = 0

  constructor(name: string, activities: Activities) {
    this.#name = name
    this.#activities = activities
  }

  async run<Result>(job: () => Promise<Result>): Promise<Result> {
    // An error's message may name a tenant, and the job's caller reports it.
    let failure: string | undefined = 'interrupted'
    this.#jobs += 1
    this.advance(0)
    try {
      const result = await job()
      failure = undefined
      return result
    } finally {
      if (--this.#jobs === 0) {
        this.#rows = 0
        this.#activities.release(this.#name, failure)
      }
    }
  }

  /** Only within a job. */
  advance(rows: number): void {
    this.#rows += rows
    this.#activities.progress(this.#name, { done: this.#rows, unit: 'rows' })
  }
}
