import { type ReactNode, useState } from 'react'
import type { SagaView } from '../../../server/actors/saga.ts'
import { Button } from '../../components/button.tsx'
import { act } from '../../feed/index.ts'
import { CommandDialog, field, useCommands } from './command-dialog.tsx'
import { SignalDialog } from './signal-dialog.tsx'

type Command = SagaView['commands'][number]

/** Its options limit a command to what the operator has confirmed, although the run can change while the dialog is open. */
type Offer = readonly [label: string, consequence?: string, options?: object]

function offerOf(command: Command, saga: SagaView): Offer {
  const { kind, state, steps, failure, needsConfirmation, isCleaningUp } = saga
  if (command === 'retry') return ['Retry now']
  if (command === 'restart') return ['Restart', consequences.restart]
  if (command === 'cancel' && isCleaningUp)
    return ['Cancel without cleanup', consequences.force, { force: true }]
  if (command === 'cancel') return [`Cancel ${kind}`, consequences[kind === 'workflow' ? 'unwind' : 'cancel']]
  if (state === 'compensated') return ['Skip onFailure', 'Synod will not call onFailure.', { steps: [] }]
  if (failure === undefined || needsConfirmation) return ['Confirm step', consequences.confirm, { steps: [] }]
  const parked = steps.filter(({ isParked }) => isParked)
  const skipped = parked.length > 0 ? parked : steps.filter(({ error }) => error !== undefined)
  const names = skipped.map(step => (step.kind === 'workflow' ? 'any remaining step' : step.name)).join(', ')
  const consequence = `Synod will not compensate ${names}. Skip only after you have settled the effects manually.`
  return ['Skip compensation', consequence, { steps: skipped.map(({ name }) => name) }]
}

const consequences = {
  cancel: 'The run fails, and its steps are compensated.',
  unwind:
    'The run fails, and its steps are compensated. Its finally blocks run first. If they cannot finish, you can then cancel it without cleanup.',
  force:
    'The run is already cancelled. Its remaining finally blocks are abandoned, and its steps are compensated.',
  restart:
    'The run starts again with the same arguments. Steps that still have their effect are not repeated, unless you name them below. Compensated calls are repeated with new idempotency keys.',
  confirm:
    'The run continues with what the step did before the restart. Confirm only if it is the same operation, and its result is still valid.',
}

export function RunCommands({ saga }: { readonly saga: SagaView }): ReactNode {
  const { type, key } = saga
  const [request, availability] = useCommands()
  const [status, setStatus] = useState('')
  const [dialog, setDialog] = useState<'signal' | { readonly command: Command; readonly offer: Offer }>()
  const close = (): void => setDialog(undefined)
  const send = (command: Command, options?: object): void =>
    request(async () => {
      close()
      setStatus('')
      await act('POST', `/api/sagas/${command}`, { type, key, ...options })
      setStatus(`The ${command} command was accepted.`)
    })
  return (
    <div className="mt-2 flex flex-wrap items-center gap-2">
      {saga.commands.map(command => {
        const offer = offerOf(command, saga)
        const onClick = (): void => (command === 'retry' ? send(command) : setDialog({ command, offer }))
        return (
          <Button key={command} {...availability} onClick={onClick}>
            {offer[0]}
          </Button>
        )
      })}
      {saga.signals !== undefined && (
        <Button {...availability} onClick={() => setDialog('signal')}>
          Send signal
        </Button>
      )}
      <span role="status" className="text-ink2">
        {status}
      </span>
      {dialog === 'signal' && <SignalDialog saga={saga} sent={setStatus} close={close} />}
      {typeof dialog === 'object' && (
        <Confirmation {...dialog} subject={`${type} ${key}`} send={send} close={close} />
      )}
    </div>
  )
}

interface ConfirmationProps {
  readonly subject: string
  readonly command: Command
  readonly offer: Offer
  send(command: Command, options: object): void
  close(): void
}

function Confirmation({ command, offer, send, ...frame }: ConfirmationProps): ReactNode {
  const [label, consequence, options] = offer
  const [text, setText] = useState('')
  const lines = text.split('\n').flatMap(line => line.trim() || [])
  const entered = lines.length > 0 && (command === 'cancel' ? { reason: lines[0] } : { from: lines })
  return (
    <CommandDialog
      {...frame}
      title={`${label}?`}
      description={`${consequence} This cannot be undone.`}
      actions={{ [label]: { onClick: () => send(command, { ...options, ...entered }) } }}
    >
      {command === 'cancel' && (
        <label className="mt-3 block">
          Reason (optional)
          <input className={field} maxLength={1_000} onChange={event => setText(event.target.value)} />
        </label>
      )}
      {command === 'restart' && (
        <label className="mt-3 block">
          Steps to repeat (optional, one per line)
          <textarea className={field} spellCheck={false} onChange={event => setText(event.target.value)} />
        </label>
      )}
    </CommandDialog>
  )
}
