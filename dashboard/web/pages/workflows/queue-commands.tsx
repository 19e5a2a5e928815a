/** The commands in the row of a queue. */
import { type ReactNode, useState } from 'react'
import type { ValueOf } from '../../../server/views/index.ts'
import type { QueueRow } from '../../../server/workflows/workflows.view.ts'
import { Button } from '../../components/button.tsx'
import { counted } from '../../components/numbers.ts'
import { act, useView } from '../../feed/index.ts'
import { CommandDialog, useCommands } from './command-dialog.tsx'
import { LimitsDialog } from './limits-dialog.tsx'

type Drain = ValueOf<'queueDrain'>

export function QueueCommands({ queue }: { readonly queue: QueueRow }): ReactNode {
  const { name, depth, isPaused, throttledUntil } = queue
  const [request, availability] = useCommands()
  const [dialog, setDialog] = useState<'limits' | 'drain'>()
  const [drain, setDrain] = useState<Drain>()
  const close = (): void => setDialog(undefined)
  const send = (command: 'pause' | 'resume' | 'limit' | 'drain', limits?: QueueRow['limits'] | null): void =>
    request(async () => {
      close()
      const response = await act<Drain | undefined>('POST', `/api/queues/${command}`, { name, limits })
      if (command === 'drain') setDrain(response)
    })
  const button = (label: string, onClick: () => void): ReactNode => (
    <Button aria-label={`${label}: ${name}`} {...availability} onClick={onClick}>
      {label}
    </Button>
  )
  return (
    <div className="py-0.5 pl-3">
      <div className="flex justify-end gap-1">
        {!isPaused && throttledUntil !== undefined && button('Resume', () => send('resume'))}
        {isPaused ? button('Resume', () => send('resume')) : button('Pause', () => send('pause'))}
        {button('Limits', () => setDialog('limits'))}
        {button('Drain', () => setDialog('drain'))}
      </div>
      <div role="status" className="text-ink2">
        {drain !== undefined && <DrainProgress key={drain.id} {...drain} />}
      </div>
      {dialog === 'limits' && (
        <LimitsDialog queue={queue} save={limits => send('limit', limits)} close={close} />
      )}
      {dialog === 'drain' && (
        <CommandDialog
          subject={name}
          title="Drain the queue?"
          description={`${counted(depth, 'step is', 'steps are')} waiting for a slot. The waiting runs are cancelled, and their finished steps are compensated. The drain continues if you leave this page, and cannot be undone.`}
          close={close}
          actions={{ Drain: { onClick: () => send('drain') } }}
        />
      )}
    </div>
  )
}

function DrainProgress({ node, id }: Drain): ReactNode {
  const { value, problem } = useView('queueDrain', { node, id })
  if (value?.cancelled !== undefined) return `Drained: ${counted(value.cancelled, 'run')} cancelled`
  return problem === undefined ? 'Draining…' : <p className="ml-auto max-w-72 text-bad">{problem}</p>
}
