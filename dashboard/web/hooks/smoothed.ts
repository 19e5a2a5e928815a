/** Smooths a changing number so that it is readable: shows the median of each interval. */
import { useEffect, useRef, useState } from 'react'

const intervalMs = 2_000

export function useSmoothed(value: number): number {
  const samples = useRef<number[]>([])
  const [shown, show] = useState(value)
  useEffect(() => {
    samples.current.push(value)
  }, [value])
  useEffect(() => {
    const timer = setInterval(() => {
      const sorted = samples.current.toSorted((one, other) => one - other)
      const median = sorted[sorted.length >> 1]
      // Keep the last sample: the value may not change again.
      samples.current = samples.current.slice(-1)
      if (median !== undefined) show(median)
    }, intervalMs)
    return () => clearInterval(timer)
  }, [])
  return shown
}
