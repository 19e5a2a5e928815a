/** Overrides the limits of a queue. */
import { type ReactNode, useId, useState } from 'react'
import type { QueueRow } from '../../../server/workflows/workflows.view.ts'
import { Button } from '../../components/button.tsx'
import { CommandDialog } from './command-dialog.tsx'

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
  const field = (id: Field, label: string, current: number | undefined, isNeeded = false): ReactNode => (
    <label>
      {label}
      <input
        type="number"
        min={1}
        required={isNeeded && current === undefined}
        placeholder={String(current ?? 'no limit')}
        className="mt-1 h-[26px] w-full rounded-control border border-edge px-2"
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
      action={
        <>
          <Button disabled={overrides === undefined} onClick={() => save(null)}>
            Remove overrides
          </Button>
          <Button
            kind="main"
            type="submit"
            form={formId}
            disabled={!hasRate && (concurrency ?? perKey) === undefined}
          >
            Save
          </Button>
        </>
      }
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
        {field('concurrency', 'Steps at once', limits.concurrency)}
        {field('perKey', 'Steps per key', limits.perKey?.concurrency)}
        {field('count', 'Attempts per period', limits.rate?.count, hasRate)}
        {field('perMs', 'Period in milliseconds', limits.rate?.perMs, hasRate)}
      </form>
    </CommandDialog>
  )
}
