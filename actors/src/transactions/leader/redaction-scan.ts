/** [PG2] Searches the stored responses for erased data, one page at a time. All pending erasures share a scan. */
import { erasedDataFilter, pendingErasures } from '../dedup/redaction.ts'
import { table } from '../rows.ts'
import { forgetOutcomes } from './read-only/recent-outcomes.ts'
import type { Turn } from './state.ts'
import { sweepLimits } from './sweep.ts'

const pauseMs = 20

/** Called with each sweep, so an idle group needs no further timer. */
export function startRedaction(turn: Turn): void {
  const { state, seat } = turn
  const last = pendingErasures(seat.store).at(-1)
  if (last === undefined || state.redaction !== undefined) return
  state.redaction = { completes: last.index, cursor: '' }
  forgetOutcomes(state.readOnly)
  scanNextPage(turn)
}

/** The cursor passes a page only once the page is clean, so the order of the proposals does not matter. */
export function scanNextPage({ state: { redaction }, seat, out }: Turn): void {
  if (redaction === undefined) return
  const hasErasedData = erasedDataFilter(seat.store)
  const records: string[] = []
  let [rows, bytes] = [0, 0]
  let next: string | undefined
  for (const [tx, record] of table.records(seat.store).scan(redaction.cursor)) {
    if (rows++ >= sweepLimits.rows || bytes >= sweepLimits.bytes) {
      next = tx
      break
    }
    bytes += record.bytes ?? 0
    if (hasErasedData(record)) records.push(tx)
  }
  if (next === undefined) out.propose({ type: 'redact', records, completes: redaction.completes })
  else if (records.length > 0) out.propose({ type: 'redact', records })
  else {
    redaction.cursor = next
    out.setTimer('redact', pauseMs)
  }
}

export function onRedacted({ state, out }: Turn, completes = 0): void {
  if (state.redaction === undefined) return
  if (completes >= state.redaction.completes) state.redaction = undefined
  else out.setTimer('redact', pauseMs)
}
