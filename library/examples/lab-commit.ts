/**
 * A protocol of your own for the lesson `commit`:
 *
 *     synod lab commit --protocol mine.ts
 *
 * This protocol aborts on a timeout, which violates atomicity. Change it so that it neither blocks nor commits partially.
 */

interface Machine {
  /** The lab checks this field: `ready` means prepared, `paid` committed, and `cancelled` aborted. */
  step: string
  yes: number
  /** The other machines, the shop first. */
  readonly others: readonly string[]
  /** This participant must vote no, so no participant may commit. */
  readonly refuses: boolean
}

interface Message {
  readonly type: 'buy' | 'prepare' | 'yes' | 'paid' | 'cancelled'
}

type Event =
  | { readonly kind: 'message'; readonly from: string; readonly message: Message }
  | { readonly kind: 'timer'; readonly name: string }

interface Outbox {
  send(to: string, message: Message): void
  save(key: string, value: unknown): void
  setTimer(name: string, delayMs: number): void
  cancelTimer(name: string): void
  /** Describes this step in a counterexample. */
  note(text: string): void
}

interface Protocol {
  readonly type: string
  start(start: { config: Pick<Machine, 'others' | 'refuses'> }, rows: { get(key: string): unknown }): Machine
  describe(machine: Machine): { step: string }
  receive(machine: Machine, event: Event, out: Outbox): void
}

export const impatient: Protocol = {
  type: 'impatient',
  // After a crash, only the state saved in `rows` remains.
  start: ({ config }, rows) => ({ ...config, step: String(rows.get('step') ?? 'new'), yes: 0 }),
  describe: ({ step }) => ({ step }),

  receive(machine, event, out) {
    const become = (step: string) => {
      machine.step = step
      out.save('step', step)
    }
    const tellAll = (type: Message['type']) => {
      for (const other of machine.others) out.send(other, { type })
    }
    const isOver = machine.step === 'paid' || machine.step === 'cancelled'
    if (isOver) return
    if (event.kind === 'timer') return become('cancelled')
    out.setTimer('silence', 1_000)
    switch (event.message.type) {
      case 'buy':
        out.note('asks the others to prepare')
        machine.step = 'asking'
        return tellAll('prepare')
      case 'prepare':
        become(machine.refuses ? 'cancelled' : 'ready')
        return out.send(event.from, { type: machine.refuses ? 'cancelled' : 'yes' })
      case 'yes':
        machine.yes += 1
        if (machine.yes < machine.others.length) return
        out.note('has all yes votes and commits')
        become('paid')
        return tellAll('paid')
      case 'paid':
      case 'cancelled':
        if (machine.step === 'asking') tellAll(event.message.type)
        return become(event.message.type)
    }
  },
}
