/** [SG15] Status, cancel, retry and skip, for applications and operators. */
import { checkKey } from '../model/actors/keys.ts'
import { messageOf, SagaCommandRejected } from '../model/sagas/errors.ts'
import type { SagaCommand } from '../model/sagas/events.ts'
import { type SagaStatus, statusOf } from '../model/sagas/status.ts'
import type { JournalStore, SagaName } from './journal-store.ts'

/** A saga definition, or `{ type: 'orders' }`. */
interface SagaType {
  readonly type: string
}

/** Commands resolve to the new status once they are durable. They throw `SagaCommandRejected` if they do not apply. */
export interface SagaControl {
  /** Resolves to the status of a saga, or to undefined if its key is unknown or has expired. */
  status(saga: SagaType, key: string): Promise<SagaStatus | undefined>
  /** Fails a saga that has not completed, and compensates its steps. Does nothing if it has already failed. */
  cancel(saga: SagaType, key: string, reason?: string): Promise<SagaStatus>
  /** Runs the steps that are parked or waiting for a retry now. Parked steps get all their attempts again. */
  retry(saga: SagaType, key: string): Promise<SagaStatus>
  /**
   * Marks the parked compensations as skipped. Use it after you have settled them by other means.
   * In a final state, it waives an `onFailure` call that no process has the code for.
   */
  skip(saga: SagaType, key: string): Promise<SagaStatus>
}

/** Runs an API call. `name`: for its trace. */
type RunCall = <Result>(name: string, key: string, call: () => Promise<Result>) => Promise<Result>

export function sagaControl(store: JournalStore, run: RunCall): SagaControl {
  const send = ({ type }: SagaType, key: string, command: SagaCommand): Promise<SagaStatus> =>
    run(`${type} ${command.type}`, key, () => execute(store, { type, key }, command))
  return {
    status: ({ type }, key) =>
      run(`${type} status`, key, async () => {
        checkKey(type, key)
        const journal = await store.read({ type, key })
        return journal && statusOf(type, key, journal)
      }),
    cancel: (saga, key, reason = 'it was cancelled') =>
      send(saga, key, { type: 'cancel', message: messageOf(reason) }),
    retry: (saga, key) => send(saga, key, { type: 'retry' }),
    skip: (saga, key) => send(saga, key, { type: 'skip' }),
  }
}

const preconditions: Readonly<Record<SagaCommand['type'], string>> = {
  cancel: 'cancel applies only until it completes or its irreversible step starts',
  retry: 'retry applies only to steps that are parked or waiting for a retry',
  skip: 'skip applies only to the parked compensations of a failed or cancelled saga',
}

async function execute(store: JournalStore, name: SagaName, command: SagaCommand): Promise<SagaStatus> {
  const { type, key } = name
  checkKey(type, key)
  const found = await store.read(name)
  const applied = found && (await store.apply(name, { id: found.id, events: [command] }))
  if (applied?.journal === undefined) {
    throw new SagaCommandRejected(
      `there is no saga ${type} ${key}: it has not started, or its key has expired`,
    )
  }
  const status = statusOf(type, key, applied.journal)
  if (applied.isAccepted || (command.type === 'cancel' && status.failure !== undefined)) return status
  throw new SagaCommandRejected(
    `saga ${type} ${key} is ${status.state}, and ${preconditions[command.type]}; no changes were applied`,
  )
}
