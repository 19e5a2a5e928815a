/** A figure that people can read: the median of what came since the last one, every two seconds. */
import { useEffect, useRef, useState } from 'react'

const everyMs = 2_000

export function useCalm(value: number): number {
  const seen = useRef<number[]>([])
  const [shown, show] = useState(value)
  useEffect(() => {
    seen.current.push(value)
  }, [value])
  useEffect(() => {
    const timer = setInterval(() => {
      const sorted = seen.current.toSorted((one, other) => one - other)
      const median = sorted[sorted.length >> 1]
      // The last one may be the first of a long rest.
      seen.current = seen.current.slice(-1)
      if (median !== undefined) show(median)
    }, everyMs)
    return () => clearInterval(timer)
  }, [])
  return shown
}
