/** A control that opens a menu of actions. The menu itself is loaded when the first one is wanted. */
import { type CSSProperties, type ReactNode, useState } from 'react'
import type { OpenMenu } from './open-menu.tsx'
import { useReport } from './report.tsx'

export interface Item {
  readonly words: string
  readonly act: () => unknown
  /** Beside the words. */
  readonly note?: string
}

export interface MenuProps {
  readonly label: string
  /** Listed first, and never disabled. */
  readonly primary?: Item
  readonly items: readonly Item[]
  /** Above the items, which are off: the reason. */
  readonly why?: string | undefined
  readonly className?: string
  readonly style?: CSSProperties
  readonly children: ReactNode
}

const load = () => import('./open-menu.tsx')
/** A click tries again, and says why it fails. */
const loadSoon = () => void load().catch(() => undefined)

export function Menu(props: MenuProps): ReactNode {
  const report = useReport()
  const [Opened, open] = useState<typeof OpenMenu>()
  if (Opened !== undefined) return <Opened {...props} />
  const { label, className, style, children } = props
  return (
    <button
      type="button"
      aria-label={label}
      aria-haspopup="menu"
      aria-expanded={false}
      className={className}
      style={style}
      onPointerEnter={loadSoon}
      onFocus={loadSoon}
      onClick={() => report(() => load().then(({ OpenMenu }) => open(() => OpenMenu)))}
    >
      {children}
    </button>
  )
}
