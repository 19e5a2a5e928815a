/** The recorder of one life of a simulated node: commits take virtual time, and requests come from programs. */
import { type Address, actorOf } from '../../address.ts'
import type { Answer } from '../../kernel/ports.ts'
import { messageType } from '../../kernel/ports.ts'
import type { EdgeRequest } from '../../recorder/edge-request.ts'
import type { BlockWriter } from '../../recorder/format/block-writer.ts'
import { Recorder } from '../../recorder/recorder.ts'
import type { MessageSubjects } from '../../recorder/subjects.ts'
import type { Random } from '../random.ts'

/** The fields that depend on the protocol. An edge of a real node knows them. */
export type Describe = (
  to: Address,
  message: unknown,
  answer: Answer,
) => Partial<Pick<EdgeRequest, 'route' | 'path' | 'outcome' | 'transaction'>>

/** A request of a program outside the cluster, while it waits for its answer. */
export interface OpenRequest {
  /** Runs `ask`. The request is the cause of everything that it asks for. */
  asking(ask: () => void): void
  answered(answer: Answer): void
}

export class SimRecorder extends Recorder {
  readonly #random: Random
  readonly #describe: Describe | undefined
  readonly #open = new Map<EdgeRequest, { readonly to: Address; readonly message: unknown }>()

  /** `random` only names traces. */
  constructor(
    block: BlockWriter,
    subjects: MessageSubjects,
    clock: () => number,
    random: Random,
    describe: Describe | undefined,
  ) {
    super(block, subjects, clock)
    this.#random = random
    this.#describe = describe
  }

  asked(to: Address, message: unknown): OpenRequest {
    const event = this.number()
    const beganMs = this.clock()
    const [type] = actorOf(to).split('/')
    const request: EdgeRequest = {
      event,
      beganMs,
      endedMs: beganMs,
      trace: [this.#word(), this.#word(), this.#word(), this.#word()],
      span: [this.#word(), event],
      parent: undefined,
      isSampled: false,
      route: `${type} ${messageType({ message })}`,
      path: '',
      client: '',
      status: 0,
      outcome: '',
      transaction: undefined,
    }
    this.#open.set(request, { to, message })
    return {
      asking: ask => this.#asking(request, ask),
      answered: answer => this.#answered(request, answer),
    }
  }

  #asking(request: EdgeRequest, ask: () => void): void {
    const before = this.event
    this.event = request.event
    ask()
    this.event = before
  }

  #answered(request: EdgeRequest, answer: Answer): void {
    const asked = this.#open.get(request)
    if (asked === undefined) return
    this.#open.delete(request)
    request.endedMs = this.clock()
    request.outcome = answer.outcome === 'answered' ? 'ok' : answer.outcome
    this.request({ ...request, ...this.#describe?.(asked.to, asked.message, answer) })
  }

  /** The node dies or starts anew: its askers wait in vain. */
  died(): void {
    for (const request of [...this.#open.keys()]) this.#answered(request, { outcome: 'timeout' })
  }

  #word(): number {
    return this.#random.integer(-(2 ** 31), 2 ** 31 - 1)
  }
}
