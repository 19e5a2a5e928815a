/** Overrides the limits of a queue. */
import { type ReactNode, useId, useState } from 'react'
import type { QueueRow } from '../../../server/workflows/workflows.view.ts'
import { CommandDialog, field } from './command-dialog.tsx'

interface Props {
  readonly queue: QueueRow
  /** Null removes all overrides. */
  save(limits: QueueRow['limits'] | null): void
  close(): void
}

type Field = 'concurrency' | 'perKey' | 'count' | 'perMs'

export function LimitsDialog({ queue: { name, limits, overrides }, save, close }: Props): ReactNode {
  const formId = useId()
  // Only the entered limits are sent, so that the others keep following the code.
  const [entered, setEntered] = useState<Partial<Record<Field, number>>>({})
  const { concurrency, perKey, count = limits.rate?.count, perMs = limits.rate?.perMs } = entered
  const hasRate = (entered.count ?? entered.perMs) !== undefined
  const isEmpty = !hasRate && (concurrency ?? perKey) === undefined
  const input = (id: Field, label: string, current: number | undefined, isNeeded = false): ReactNode => (
    <label>
      {label}
      <input
        type="number"
        min={1}
        required={isNeeded && current === undefined}
        placeholder={String(current ?? 'no limit')}
        className={field}
        onChange={({ target }) =>
          setEntered({ ...entered, [id]: target.value === '' ? undefined : target.valueAsNumber })
        }
      />
    </label>
  )
  return (
    <CommandDialog
      subject={name}
      title="Override limits"
      description="An override outlasts deployments until you remove it. An empty field keeps its current value."
      close={close}
      actions={{
        'Remove overrides': { kind: 'plain', disabled: overrides === undefined, onClick: () => save(null) },
        Save: { kind: 'main', type: 'submit', form: formId, disabled: isEmpty },
      }}
    >
      <form
        id={formId}
        className="mt-3 grid grid-cols-2 gap-3"
        onSubmit={event => {
          event.preventDefault()
          save({
            concurrency,
            ...(perKey !== undefined && { perKey: { concurrency: perKey } }),
            ...(hasRate && count !== undefined && perMs !== undefined && { rate: { count, perMs } }),
          })
        }}
      >
        {input('concurrency', 'Steps at once', limits.concurrency)}
        {input('perKey', 'Steps per key', limits.perKey?.concurrency)}
        {input('count', 'Attempts per period', limits.rate?.count, hasRate)}
        {input('perMs', 'Period in milliseconds', limits.rate?.perMs, hasRate)}
      </form>
    </CommandDialog>
  )
}
