/** The time selection in the URL: a timestamp (`at`) or a range (`from`, `to`). Without either, the page is live. */
import { useNavigate, useSearch } from '@tanstack/react-router'
import { useCallback, useMemo } from 'react'
import { type Parsed, parse, timeParameters } from '../app/parameters.ts'

export type SelectionQuery = Parsed<typeof timeParameters>

const defaultWindowMs = 300_000
export const minWindowMs = 10_000
export const maxWindowMs = 24 * 3_600_000
/** An axis has a tick for each day at least, so a much longer range would freeze the page. */
const maxSelectionMs = 366 * maxWindowMs

export function parseSelection(search: Readonly<Record<string, unknown>>): SelectionQuery {
  const { at, from, to, win } = parse(timeParameters, search)
  const isRange = from !== undefined && to !== undefined && from < to && to - from <= maxSelectionMs
  return {
    at,
    from: isRange ? from : undefined,
    to: isRange ? to : undefined,
    win: win === undefined ? undefined : Math.min(Math.max(win, minWindowMs), maxWindowMs),
  }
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
  const navigate = useNavigate()
  const { at, from, to, win } = useSearch({ strict: false })
  const show = useCallback(
    (query: SelectionQuery, addsHistoryEntry = true) => {
      // The list of requests starts at its first page, because its cursors belong to the previous time.
      const cleared = { at: undefined, from: undefined, to: undefined, page: undefined, cursors: undefined }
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
      ...{ at, from, to, win },
      isLive: shown === undefined,
      windowMs: win ?? defaultWindowMs,
      query: shown === undefined ? {} : { at: shown },
      show,
      goLive: () => show({}),
      widen,
    }
  }, [at, from, to, win, show, widen])
}
