/** [DB15] The buttons that retry, cancel or skip a saga. */
import { AlertDialog } from '@base-ui/react/alert-dialog'
import { type ReactNode, useState } from 'react'
import type { SagaView } from '../../../server/actors/instances.view.ts'
import { Button } from '../../components/button.tsx'
import { useReport } from '../../components/report.tsx'
import { useWhyNot } from '../../feed/access.ts'
import { act } from '../../feed/index.ts'

type Command = SagaView['commands'][number]

const labels: Readonly<Record<Command, string>> = {
  retry: 'Retry now',
  cancel: 'Cancel saga',
  skip: 'Skip compensation',
}

export function SagaCommands({ saga }: { readonly saga: SagaView }): ReactNode {
  const report = useReport()
  const disabledReason = useWhyNot()
  const [isSending, setSending] = useState(false)
  const [accepted, setAccepted] = useState<Command>()
  const [confirming, setConfirming] = useState<Command>()
  const send = (command: Command, reason?: string): void =>
    report(async () => {
      setConfirming(undefined)
      setAccepted(undefined)
      setSending(true)
      try {
        await act('POST', `/api/sagas/${command}`, { type: saga.type, key: saga.key, reason })
        setAccepted(command)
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
          onClick={() => (command === 'retry' ? send(command) : setConfirming(command))}
        >
          {labels[command]}
        </Button>
      ))}
      <span role="status" className="text-ink2">
        {accepted !== undefined && `The ${accepted} command was accepted.`}
      </span>
      {confirming !== undefined && (
        <Confirmation
          saga={saga}
          command={confirming}
          confirm={reason => send(confirming, reason)}
          close={() => setConfirming(undefined)}
        />
      )}
    </div>
  )
}

interface ConfirmationProps {
  readonly saga: SagaView
  readonly command: Command
  confirm(reason: string | undefined): void
  close(): void
}

function Confirmation({ saga, command, confirm, close }: ConfirmationProps): ReactNode {
  const [reason, setReason] = useState('')
  const parked = saga.steps.filter(({ isParked }) => isParked).map(({ name }) => name)
  return (
    <AlertDialog.Root open onOpenChange={isOpen => isOpen || close()}>
      <AlertDialog.Portal>
        <AlertDialog.Backdrop className="fixed inset-0 z-10 bg-paper opacity-70" />
        <AlertDialog.Popup className="wrap-anywhere fixed top-16 left-1/2 z-20 max-h-[80%] w-[440px] max-w-full -translate-x-1/2 overflow-y-auto rounded-node border border-edge bg-paper p-6">
          <AlertDialog.Title className="text-title">{labels[command]}?</AlertDialog.Title>
          <p className="mt-2 font-code">
            {saga.type} {saga.key}
          </p>
          <AlertDialog.Description className="mt-2 text-ink2">
            {command === 'cancel'
              ? 'The saga fails, and its steps are compensated.'
              : `Synod will not compensate ${parked.join(', ')}. Skip only after you have settled the effects manually.`}{' '}
            This cannot be undone.
          </AlertDialog.Description>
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
          <div className="mt-4 flex justify-end gap-2">
            <Button onClick={close}>Back</Button>
            <Button kind="danger" onClick={() => confirm(reason.trim() || undefined)}>
              {labels[command]}
            </Button>
          </div>
        </AlertDialog.Popup>
      </AlertDialog.Portal>
    </AlertDialog.Root>
  )
}
