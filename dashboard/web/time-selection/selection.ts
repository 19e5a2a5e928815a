/**
 * The moment that the page shows. It stands in the address: `at` a moment, `from` and `to` a range, `win` the width of the
 * score. Without `at` and `from`, the page is live.
 */
import { useNavigate, useSearch } from '@tanstack/react-router'
import { useCallback, useMemo } from 'react'

/** All in Unix milliseconds, `win` in milliseconds. */
export interface MomentQuery {
  readonly at?: number | undefined
  readonly from?: number | undefined
  readonly to?: number | undefined
  readonly win?: number | undefined
}

const usualWindowMs = 300_000
export const shortestWindowMs = 10_000
export const longestWindowMs = 24 * 3_600_000

/** Reads the query of an address, which a person may have typed. */
export function momentIn(search: Readonly<Record<string, unknown>>): MomentQuery {
  const [at, from, to, win] = ['at', 'from', 'to', 'win'].map(name => numberIn(search[name]))
  return {
    ...(at !== undefined && { at }),
    ...(from !== undefined && to !== undefined && from < to && { from, to }),
    ...(win !== undefined && { win: Math.min(Math.max(win, shortestWindowMs), longestWindowMs) }),
  }
}

function numberIn(value: unknown): number | undefined {
  const number = typeof value === 'string' || typeof value === 'number' ? Number(value) : Number.NaN
  return Number.isFinite(number) && number >= 0 ? number : undefined
}

export interface Moment extends MomentQuery {
  readonly isLive: boolean
  readonly windowMs: number
  /** For views: the moment to show, or nothing if the page is live. */
  readonly query: { readonly at?: number }
  /** Shows another moment, on the same page. `isStep`: the browser's "back" leads to the moment before. */
  readonly show: (query: MomentQuery, isStep?: boolean) => void
  readonly goLive: () => void
  /** Changes the width of the score. This is no step of its own for the browser's "back". */
  readonly widen: (windowMs: number) => void
}

export function useMoment(): Moment {
  const search = useSearch({ strict: false }) as MomentQuery
  const navigate = useNavigate()
  const { at, from, to, win } = search
  const show = useCallback(
    (query: MomentQuery, isStep = true) => {
      const forget = { at: undefined, from: undefined, to: undefined }
      const search = (before: object) => ({ ...before, ...forget, ...query })
      void navigate({ to: '.', search, replace: !isStep })
    },
    [navigate],
  )
  const widen = useCallback(
    (windowMs: number) => {
      const win = windowMs === usualWindowMs ? undefined : Math.round(windowMs)
      void navigate({ to: '.', search: (before: object) => ({ ...before, win }), replace: true })
    },
    [navigate],
  )
  return useMemo(() => {
    const shown = at ?? from
    return {
      ...momentIn({ at, from, to, win }),
      isLive: shown === undefined,
      windowMs: win ?? usualWindowMs,
      query: shown === undefined ? {} : { at: shown },
      show,
      goLive: () => show({}),
      widen,
    }
  }, [at, from, to, win, show, widen])
}
