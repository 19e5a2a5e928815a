import { type ReactNode, useState } from 'react'
import type { SagaView } from '../../../server/actors/saga.ts'
import { Button } from '../../components/button.tsx'
import { useReport } from '../../components/report.tsx'
import { useWhyNot } from '../../feed/access.ts'
import { act } from '../../feed/index.ts'
import { CommandDialog } from './command-dialog.tsx'
import { SignalDialog } from './signal-dialog.tsx'

type Command = SagaView['commands'][number]

interface CommandOptions {
  readonly reason?: string | undefined
  readonly force?: true | undefined
  readonly from?: readonly string[] | undefined
}

function labelOf(
  command: Command,
  { kind, state, failure, needsConfirmation, isCleaningUp }: SagaView,
): string {
  if (command === 'skip' && state === 'compensated') return 'Skip onFailure'
  const labels: Readonly<Record<Command, string>> = {
    retry: 'Retry now',
    restart: 'Restart',
    cancel: isCleaningUp ? 'Cancel without cleanup' : `Cancel ${kind}`,
    skip: failure === undefined || needsConfirmation ? 'Confirm step' : 'Skip compensation',
  }
  return labels[command]
}

function consequenceOf(command: Command, saga: SagaView): string {
  const { state, steps, failure, workflow, needsConfirmation, isCleaningUp } = saga
  if (command === 'cancel' && isCleaningUp)
    return 'The run is already cancelled. Its remaining finally blocks are abandoned, and its steps are compensated.'
  if (command === 'cancel' && workflow !== undefined)
    return 'The run fails, and its steps are compensated. Its finally blocks run first. If they cannot finish, you can then cancel it without cleanup.'
  if (command === 'cancel') return 'The run fails, and its steps are compensated.'
  if (command === 'restart')
    return 'The run starts again with the same arguments. Steps that still have their effect are not repeated, unless you name them below. Compensated calls are repeated with new idempotency keys.'
  if (failure === undefined || needsConfirmation)
    return 'The run continues with what the step did before the restart. Confirm only if it is the same operation, and its result is still valid.'
  if (state === 'compensated') return 'Synod will not call onFailure.'
  const parked = steps.filter(({ isParked }) => isParked)
  const skipped = parked.length > 0 ? parked : steps.filter(({ error }) => error !== undefined)
  const names = skipped.map(({ kind, name }) => (kind === 'workflow' ? 'any remaining step' : name))
  return `Synod will not compensate ${names.join(', ')}. Skip only after you have settled the effects manually.`
}

export function RunCommands({ saga }: { readonly saga: SagaView }): ReactNode {
  const report = useReport()
  const disabledReason = useWhyNot()
  const [isSending, setSending] = useState(false)
  const [status, setStatus] = useState('')
  const [isSignalling, setSignalling] = useState(false)
  // The dialog keeps the run as it was shown, so that another operator's command cannot change what it confirms.
  const [confirming, setConfirming] = useState<{ readonly command: Command; readonly saga: SagaView }>()
  const send = (command: Command, options?: CommandOptions): void =>
    report(async () => {
      setConfirming(undefined)
      setStatus('')
      setSending(true)
      try {
        await act('POST', `/api/sagas/${command}`, { type: saga.type, key: saga.key, ...options })
        setStatus(`The ${command} command was accepted.`)
      } finally {
        setSending(false)
      }
    })
  return (
    <div className="mt-2 flex flex-wrap items-center gap-2">
      {saga.commands.map(command => (
        <Button
          key={command}
          disabled={disabledReason !== undefined || isSending}
          title={disabledReason}
          onClick={() => (command === 'retry' ? send(command) : setConfirming({ command, saga }))}
        >
          {labelOf(command, saga)}
        </Button>
      ))}
      {saga.signals !== undefined && (
        <Button
          disabled={disabledReason !== undefined || isSending}
          title={disabledReason}
          onClick={() => setSignalling(true)}
        >
          Send signal
        </Button>
      )}
      <span role="status" className="text-ink2">
        {status}
      </span>
      {isSignalling && <SignalDialog saga={saga} sent={setStatus} close={() => setSignalling(false)} />}
      {confirming !== undefined && (
        <Confirmation
          {...confirming}
          confirm={options => send(confirming.command, options)}
          close={() => setConfirming(undefined)}
        />
      )}
    </div>
  )
}

interface ConfirmationProps {
  readonly saga: SagaView
  readonly command: Command
  confirm(options: CommandOptions): void
  close(): void
}

function Confirmation({ saga, command, confirm, close }: ConfirmationProps): ReactNode {
  const [reason, setReason] = useState('')
  const [steps, setSteps] = useState('')
  const from = steps
    .split('\n')
    .map(line => line.trim())
    .filter(line => line !== '')
  const label = labelOf(command, saga)
  const force = command === 'cancel' ? saga.isCleaningUp : undefined
  return (
    <CommandDialog
      subject={`${saga.type} ${saga.key}`}
      title={`${label}?`}
      description={`${consequenceOf(command, saga)} This cannot be undone.`}
      close={close}
      action={
        <Button
          kind="danger"
          onClick={() =>
            confirm({ reason: reason.trim() || undefined, force, from: from.length > 0 ? from : undefined })
          }
        >
          {label}
        </Button>
      }
    >
      {command === 'cancel' && (
        <label className="mt-3 block">
          Reason (optional)
          <input
            className="mt-1 h-[26px] w-full rounded-control border border-edge px-2"
            maxLength={1_000}
            value={reason}
            onChange={({ target }) => setReason(target.value)}
          />
        </label>
      )}
      {command === 'restart' && (
        <label className="mt-3 block">
          Steps to repeat (optional, one per line)
          <textarea
            className="mt-1 w-full rounded-control border border-edge px-2 py-1"
            rows={2}
            spellCheck={false}
            value={steps}
            onChange={({ target }) => setSteps(target.value)}
          />
        </label>
      )}
    </CommandDialog>
  )
}
