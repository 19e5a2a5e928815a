/** Admission control for the validation of large arguments, which can take a thousand times their size (SPEC.md, LQ18). */
import type { Pace } from '../data/budget/time-slices.ts'
import type { Environment } from '../data/model/environment.ts'
import { type Lane, Scheduler, type Work } from './scheduler.ts'

/** The execution of a function that needs a validation. */
export interface Requester {
  readonly lane: Lane
  readonly pace: Pick<Pace, 'isClosed'>
  /** It has to wait. */
  onWait?(): void
}

export interface Permit {
  onValidated(): void
  release(): void
}

interface Task {
  readonly bytes: number
  readonly requester: Requester
  readonly grant: (permit: Permit) => void
}

/** Arguments up to this size are validated at once. */
const maxFreeValues = 128
/** Zod takes about this much for an object with five invalid fields. */
const bytesPerValue = 1_500
/** The function usually passes its arguments to a method, whose schema validates them again. */
const holdMs = 50
/** By then, the function has been abandoned. */
const maxValidationTicks = 10

export class Validations {
  readonly #environment: Environment
  readonly #scheduler: Scheduler<Task>

  constructor(environment: Environment, maxBytes: number) {
    this.#environment = environment
    this.#scheduler = new Scheduler<Task>(environment, maxBytes, {
      estimate: ({ bytes, requester }) => (requester.pace.isClosed ? 0 : bytes),
      start: task => this.#start(task),
    })
  }

  /** Undefined if the encoded arguments are small. It never resolves for a function that is abandoned meanwhile. */
  admit(args: string, requester: Requester): Promise<Permit> | undefined {
    const values = args.length <= maxFreeValues ? 0 : countValues(args)
    if (values <= maxFreeValues) return undefined
    requester.onWait?.()
    return new Promise(grant =>
      this.#scheduler.add({ bytes: values * bytesPerValue, requester, grant }, requester.lane),
    )
  }

  onTick(): void {
    this.#scheduler.onTick()
  }

  #start({ requester, grant }: Task): Work {
    const { promise: done, resolve } = Promise.withResolvers<void>()
    let ticks = 0
    let cancel: (() => void) | undefined
    const release = (): void => {
      cancel?.()
      resolve()
    }
    const onValidated = (): void => {
      cancel = this.#environment.schedule(holdMs, resolve)
    }
    if (requester.pace.isClosed) release()
    else grant({ onValidated, release })
    return {
      done,
      bytes: reservedBytes => {
        if (++ticks > maxValidationTicks) release()
        return reservedBytes
      },
    }
  }
}

/** An upper bound, because strings can contain these characters too. */
function countValues(json: string): number {
  let count = 0
  for (const character of json) if (character === ',' || character === ':' || character === '[') count += 1
  return count
}
