import { type RefObject, useEffect, useRef } from 'react'

export interface Turn {
  /** Pixels to the right: a sideways wheel, or one with the shift key. */
  readonly across: number
  readonly down: number
  readonly clientX: number
}

/** The wheel works on the element, and does not scroll the page. */
export function useWheel(place: RefObject<HTMLElement | null>, turn: (turn: Turn) => void): void {
  const latest = useRef(turn)
  latest.current = turn
  useEffect(() => {
    const element = place.current
    const onWheel = (event: WheelEvent) => {
      event.preventDefault()
      const { shiftKey, deltaX, deltaY, clientX } = event
      const isAcross = shiftKey || Math.abs(deltaX) > Math.abs(deltaY)
      latest.current({ across: isAcross ? deltaX || deltaY : 0, down: isAcross ? 0 : deltaY, clientX })
    }
    // React's own listeners cannot keep the page from scrolling.
    element?.addEventListener('wheel', onWheel, { passive: false })
    return () => element?.removeEventListener('wheel', onWheel)
  }, [place])
}

/** How much one pixel of the wheel zooms. */
export const zoomPerPixel = 1.002
