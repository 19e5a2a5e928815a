/** The frame of a dialog that changes runs or a queue. */
import { AlertDialog } from '@base-ui/react/alert-dialog'
import type { ReactNode } from 'react'
import { Button } from '../../components/button.tsx'

interface Props {
  readonly subject: string
  readonly title: string
  readonly description: string
  /** The button that confirms. */
  readonly action: ReactNode
  readonly children?: ReactNode
  close(): void
}

export function CommandDialog({ subject, title, description, action, children, close }: Props): ReactNode {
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
            {action}
          </div>
        </AlertDialog.Popup>
      </AlertDialog.Portal>
    </AlertDialog.Root>
  )
}
