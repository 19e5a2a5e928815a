/** A layer that scrolls with the timeline's axis, so that its content has fixed coordinates. */
import { type ReactNode, useLayoutEffect, useRef } from 'react'
import { isCalm } from '../components/motion.ts'
import { xOf } from './axis.ts'
import { useTimeline } from './context.tsx'

/** How far the content extends into the future, in window widths. */
export const reach = 2

export function Layer({ children }: { readonly children: ReactNode }): ReactNode {
  const { axis, isFollowing, edgeMs } = useTimeline()
  const place = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    const element = place.current
    if (element === null) return
    // Whole device pixels keep thin lines sharp.
    const pixel = 1 / devicePixelRatio
    const left = Math.round((axis.width - xOf(axis, edgeMs())) / pixel) * pixel
    element.style.transform = `translateX(${left}px)`
    if (!isFollowing) return
    const lastsMs = reach * axis.windowMs
    const steps = Math.max(1, Math.round(isCalm() ? lastsMs / 1_000 : (reach * axis.width) / pixel))
    const animation = element.animate(
      [left, left - reach * axis.width].map(x => ({ transform: `translateX(${x}px)` })),
      { duration: lastsMs, easing: `steps(${steps})` },
    )
    return () => animation.cancel()
  }, [axis, isFollowing, edgeMs])
  return (
    <div ref={place} className="absolute inset-y-0 left-0 w-0">
      {children}
    </div>
  )
}
