import { type ReactNode, type SubmitEvent, useState } from 'react'
import { explain } from './errors.ts'

interface Props {
  readonly button: string
  readonly onSubmit: (fields: FormData) => unknown
  readonly children?: ReactNode
}

/** A form that is disabled while its mutation runs, and shows the error. */
export function Form({ button, onSubmit, children }: Props): ReactNode {
  const [isPending, setPending] = useState(false)
  const [error, setError] = useState('')
  async function submit(event: SubmitEvent<HTMLFormElement>): Promise<void> {
    event.preventDefault()
    const form = event.currentTarget
    setPending(true)
    setError('')
    try {
      await onSubmit(new FormData(form))
      form.reset()
    } catch (failure) {
      setError(explain(failure))
    }
    setPending(false)
  }
  return (
    <form onSubmit={submit}>
      {children}
      <button type="submit" disabled={isPending}>
        {button}
      </button>
      {error && <p role="alert">{error}</p>}
    </form>
  )
}
