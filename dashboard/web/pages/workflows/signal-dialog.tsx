/** Sends a signal to a run. After an error, it stays open with its input. */
import type { SignalResult } from '@synod/cli'
import { type ReactNode, useId, useState } from 'react'
import type { SagaView } from '../../../server/actors/saga.ts'
import { Problem } from '../../components/panel.tsx'
import { act } from '../../feed/index.ts'
import { CommandDialog, field } from './command-dialog.tsx'

interface Props {
  readonly saga: SagaView
  sent(status: string): void
  close(): void
}

const outcomes: Readonly<Record<SignalResult['outcome'], string>> = {
  accepted: 'was accepted',
  buffered: 'was buffered until a run with this key starts',
  duplicate: 'was already accepted',
  conflict: 'was ignored: a different value was accepted earlier',
  late: 'was ignored: the wait or the run has ended',
  unexpected: 'was ignored: the run has no step for it',
}
const code = `${field} font-code`

export function SignalDialog({ saga, sent, close }: Props): ReactNode {
  const { type, key, signals = [], workflow } = saga
  const listId = useId()
  // One ID for all attempts, so that a resend after an unknown outcome is a duplicate. `randomUUID` would need HTTPS.
  const [id] = useState(() => crypto.getRandomValues(new Uint32Array(4)).join('-'))
  const [name, setName] = useState(signals[0] ?? '')
  const [text, setText] = useState('')
  const [problem, setProblem] = useState<string>()
  const [isSending, setSending] = useState(false)
  const send = async (): Promise<void> => {
    setProblem(undefined)
    setSending(true)
    try {
      const body = { type, key, name, value: parseValue(text), ...(workflow !== undefined && { id }) }
      const { outcome } = await act<SignalResult>('POST', '/api/sagas/signal', body)
      sent(`Signal ${name} ${outcomes[outcome]}.`)
      close()
    } catch (error) {
      setProblem((error as Error).message)
      setSending(false)
    }
  }
  return (
    <CommandDialog
      subject={`${saga.type} ${saga.key}`}
      title="Send signal"
      description="The run receives it like a signal from the application. This cannot be undone."
      close={close}
      actions={{ 'Send signal': { kind: 'main', disabled: name === '' || isSending, onClick: send } }}
    >
      <label className="mt-3 block">
        Name
        <input className={code} list={listId} value={name} onChange={({ target }) => setName(target.value)} />
      </label>
      <datalist id={listId}>
        {signals.map(signal => (
          <option key={signal} value={signal} />
        ))}
      </datalist>
      <label className="mt-3 block">
        Value as JSON (optional)
        <textarea
          className={code}
          rows={4}
          spellCheck={false}
          value={text}
          onChange={({ target }) => setText(target.value)}
        />
      </label>
      {problem !== undefined && <Problem title={problem} />}
    </CommandDialog>
  )
}

function parseValue(text: string): unknown {
  try {
    return text.trim() === '' ? undefined : JSON.parse(text)
  } catch {
    throw new Error('The value is not valid JSON, so nothing was sent. Put text in double quotes.')
  }
}
