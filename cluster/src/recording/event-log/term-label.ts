/**
 * `ballot 7.n1` for Paxos, because two nodes can lead with the same round. `view 7` for Viewstamped Replication, whose
 * terms are `7.n1.vr`, or `7` in its messages.
 */
export function termLabel(term: string): string {
  return isView(term)
    ? `view ${Number.parseInt(term, 10)}`
    : `ballot ${term.replace(/^(\d+\..+)\.[^.]+$/, '$1')}`
}

/** Whether the term is a view of Viewstamped Replication. */
export function isView(term: string): boolean {
  return /^[1-9]\d*(\..+\.vr)?$/.test(term)
}
