/** The time selection in the URL: a timestamp (`at`) or a range (`from`, `to`). Without either, the page is live. */
import { useNavigate, useSearch } from '@tanstack/react-router'
import { useCallback, useMemo } from 'react'

/** Unix milliseconds. `win` is the width of the timeline, in milliseconds. */
export interface SelectionQuery {
  readonly at?: number | undefined
  readonly from?: number | undefined
  readonly to?: number | undefined
  readonly win?: number | undefined
}

const defaultWindowMs = 300_000
export const minWindowMs = 10_000
export const maxWindowMs = 24 * 3_600_000

/** Ignores invalid parameters, because the user may have typed the URL. */
export function parseSelection(search: Readonly<Record<string, unknown>>): SelectionQuery {
  const [at, from, to, win] = ['at', 'from', 'to', 'win'].map(name => numberIn(search[name]))
  return {
    ...(at !== undefined && { at }),
    ...(from !== undefined && to !== undefined && from < to && { from, to }),
    ...(win !== undefined && { win: Math.min(Math.max(win, minWindowMs), maxWindowMs) }),
  }
}

function numberIn(value: unknown): number | undefined {
  const number = typeof value === 'string' || typeof value === 'number' ? Number(value) : Number.NaN
  return Number.isFinite(number) && number >= 0 ? number : undefined
}

export interface TimeSelection extends SelectionQuery {
  readonly isLive: boolean
  readonly windowMs: number
  /** The query for views. Empty if the page is live. */
  readonly query: { readonly at?: number }
  /** Selects another time on the same page. */
  readonly show: (query: SelectionQuery, addsHistoryEntry?: boolean) => void
  readonly goLive: () => void
  /** Sets the width of the timeline, without adding a browser history entry. */
  readonly widen: (windowMs: number) => void
}

export function useTimeSelection(): TimeSelection {
  const search = useSearch({ strict: false }) as SelectionQuery
  const navigate = useNavigate()
  const { at, from, to, win } = search
  const show = useCallback(
    (query: SelectionQuery, addsHistoryEntry = true) => {
      const cleared = { at: undefined, from: undefined, to: undefined }
      const search = (before: object) => ({ ...before, ...cleared, ...query })
      void navigate({ to: '.', search, replace: !addsHistoryEntry })
    },
    [navigate],
  )
  const widen = useCallback(
    (windowMs: number) => {
      const win = windowMs === defaultWindowMs ? undefined : Math.round(windowMs)
      void navigate({ to: '.', search: (before: object) => ({ ...before, win }), replace: true })
    },
    [navigate],
  )
  return useMemo(() => {
    const shown = at ?? from
    return {
      ...parseSelection({ at, from, to, win }),
      isLive: shown === undefined,
      windowMs: win ?? defaultWindowMs,
      query: shown === undefined ? {} : { at: shown },
      show,
      goLive: () => show({}),
      widen,
    }
  }, [at, from, to, win, show, widen])
}
