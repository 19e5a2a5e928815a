/** Restarts or cancels the selected runs, or all that match the filters. */
import { type ReactNode, useEffect, useRef, useState } from 'react'
import { Button } from '../../components/button.tsx'
import { counted, digits } from '../../components/numbers.ts'
import { useWhyNot } from '../../feed/access.ts'
import { act, readView } from '../../feed/index.ts'
import { appliesTo, type BulkCommand, type BulkProgress, type Run, runBulk } from './bulk.ts'
import { CommandDialog } from './command-dialog.tsx'
import { filterText, type RunFilter } from './run-filters.tsx'
import { StoredText } from './run-parts.tsx'

interface Props {
  readonly filter: RunFilter
  readonly selection: readonly Run[] | 'all'
  /** When the list was read. */
  readonly listedMs: number
  select(selection: readonly Run[] | 'all'): void
}

const texts = {
  restart: {
    label: 'Restart',
    done: 'restarted',
    effect:
      'Failed runs start again with the same arguments. Children are omitted, and so are cancelled runs unless you selected them individually.',
  },
  cancel: {
    label: 'Cancel',
    done: 'cancelled',
    effect: 'Unfinished runs fail, and their steps are compensated.',
  },
} as const
const stateLabels = { running: 'In progress', finished: 'Finished', stopped: 'Stopped early' } as const

export function BulkCommands({ filter, selection, listedMs, select }: Props): ReactNode {
  const disabledReason = useWhyNot()
  const [confirming, setConfirming] = useState<BulkCommand>()
  const [progress, setProgress] = useState<BulkProgress & { readonly command: BulkCommand }>()
  const stop = useRef<AbortController>(undefined)
  useEffect(() => () => stop.current?.abort(), [])
  const isAll = selection === 'all'
  const isRunning = progress?.state === 'running'
  const isDisabled = disabledReason !== undefined || isRunning
  const start = (command: BulkCommand): void => {
    setConfirming(undefined)
    select([])
    stop.current = new AbortController()
    void runBulk({
      signal: stop.current.signal,
      page: async after => (isAll ? readView('runs', { ...filter, after }) : { runs: selection }),
      // The confirmation does not cover runs that start after it.
      applies: run => appliesTo(command, run, !isAll) && !(isAll && (run.startedAt ?? 0) > listedMs),
      send: ({ type, key }) => act('POST', `/api/sagas/${command}`, { type, key }),
      report: latest => setProgress({ ...latest, command }),
    })
  }
  return (
    <div className="wrap-anywhere py-2">
      <div className="flex flex-wrap items-center gap-2">
        <label className="flex items-center gap-2 pl-2 leading-6">
          <input
            type="checkbox"
            className="accent-ink"
            checked={isAll}
            disabled={isDisabled}
            onChange={() => select(isAll ? [] : 'all')}
          />
          All matching runs
        </label>
        {(['restart', 'cancel'] as const).map(command => (
          <Button
            key={command}
            disabled={isDisabled || !(isAll || selection.some(run => appliesTo(command, run, true)))}
            title={disabledReason}
            onClick={() => setConfirming(command)}
          >
            {texts[command].label} selected
          </Button>
        ))}
        {!isAll && selection.length > 0 && (
          <Button onClick={() => select([])}>Deselect {digits(selection.length)}</Button>
        )}
        {isRunning && <Button onClick={() => stop.current?.abort()}>Stop</Button>}
        <span role="status" className="text-ink2">
          {progress &&
            `${stateLabels[progress.state]}: ${digits(progress.accepted)} ${texts[progress.command].done}, ${digits(progress.omitted)} omitted, ${counted(progress.errors.length, 'error')}.`}
        </span>
      </div>
      {progress !== undefined && progress.errors.length > 0 && (
        <StoredText text={progress.errors.join('\n')} />
      )}
      {confirming !== undefined && (
        <CommandDialog
          subject={filterText(filter)}
          title={`${texts[confirming].label} ${isAll ? 'all matching runs, on all pages' : counted(selection.length, 'selected run')}?`}
          description={`${texts[confirming].effect} This cannot be undone. Keep this page open until the command has finished.`}
          close={() => setConfirming(undefined)}
          actions={{ [`${texts[confirming].label} runs`]: { onClick: () => start(confirming) } }}
        />
      )}
    </div>
  )
}
