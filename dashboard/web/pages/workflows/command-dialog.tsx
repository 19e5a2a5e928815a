/** The parts of a command that changes runs or a queue: its request, and its dialog. */
import { AlertDialog } from '@base-ui/react/alert-dialog'
import type { ComponentProps, ReactNode } from 'react'
import { Button } from '../../components/button.tsx'
import { usePendingReport } from '../../components/report.tsx'
import { useWhyNot } from '../../feed/access.ts'

export const field = 'mt-1 min-h-[26px] w-full rounded-control border border-edge px-2 py-0.5'

/** Returns the function that sends a request, and the properties that disable buttons meanwhile, and for a viewer. */
export function useCommands(): [(request: () => Promise<void>) => void, ComponentProps<typeof Button>] {
  const [send, isSending] = usePendingReport()
  const title = useWhyNot()
  return [send, { disabled: title !== undefined || isSending, title }]
}

interface Props {
  readonly subject: string
  readonly title: string
  readonly description: string
  /** The buttons that confirm, by label. Their default kind is `danger`. */
  readonly actions: Readonly<Record<string, ComponentProps<typeof Button>>>
  readonly children?: ReactNode
  close(): void
}

export function CommandDialog({ subject, title, description, actions, children, close }: Props): ReactNode {
  return (
    <AlertDialog.Root open onOpenChange={isOpen => isOpen || close()}>
      <AlertDialog.Portal>
        <AlertDialog.Backdrop className="fixed inset-0 z-10 bg-paper opacity-70" />
        <AlertDialog.Popup className="wrap-anywhere fixed top-16 left-1/2 z-20 max-h-[80%] w-[440px] max-w-full -translate-x-1/2 overflow-y-auto rounded-node border border-edge bg-paper p-6">
          <AlertDialog.Title className="text-title">{title}</AlertDialog.Title>
          <p className="mt-2 font-code">{subject}</p>
          <AlertDialog.Description className="mt-2 text-ink2">{description}</AlertDialog.Description>
          {children}
          <div className="mt-4 flex flex-wrap justify-end gap-2">
            <Button onClick={close}>Back</Button>
            {Object.entries(actions).map(([label, props]) => (
              <Button key={label} kind="danger" {...props}>
                {label}
              </Button>
            ))}
          </div>
        </AlertDialog.Popup>
      </AlertDialog.Portal>
    </AlertDialog.Root>
  )
}
