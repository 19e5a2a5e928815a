/** A menu of actions with its control, open at first. An action that is refused says why. */
import { Menu as Base } from '@base-ui/react/menu'
import type { ReactNode } from 'react'
import type { MenuProps } from './menu.tsx'
import { useReport } from './report.tsx'

export function OpenMenu({ label, primary, items, why, className, style, children }: MenuProps): ReactNode {
  const report = useReport()
  return (
    <Base.Root modal={false} defaultOpen>
      <Base.Trigger aria-label={label} className={className} style={style}>
        {children}
      </Base.Trigger>
      <Base.Portal>
        <Base.Positioner align="start" sideOffset={4} className="z-10">
          <Base.Popup className="min-w-40 max-w-80 rounded-node border border-edge bg-paper py-1">
            {primary !== undefined && (
              <Base.Item
                onClick={() => report(primary.act)}
                className="mb-1 flex h-8 cursor-default items-center border-rule border-b px-3 font-semibold outline-none data-highlighted:bg-wash"
              >
                {primary.words}
              </Base.Item>
            )}
            {why !== undefined && <p className="border-rule border-b px-3 py-1.5 text-ink2">{why}</p>}
            {items.map(({ words, act, note }) => (
              <Base.Item
                key={words}
                disabled={why !== undefined}
                onClick={() => report(act)}
                className="flex h-[26px] cursor-default items-center gap-4 px-3 outline-none data-disabled:text-ink3 data-highlighted:bg-wash"
              >
                {words}
                <span className="ml-auto text-ink3">{note}</span>
              </Base.Item>
            ))}
          </Base.Popup>
        </Base.Positioner>
      </Base.Portal>
    </Base.Root>
  )
}
