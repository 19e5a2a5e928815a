/** `ballot 7` for Paxos; `view 7` for Viewstamped Replication, whose terms are `7.n1.vr`, or `7` in its messages. */
export function termLabel(term: string): string {
  return `${isView(term) ? 'view' : 'ballot'} ${Number.parseInt(term, 10)}`
}

/** Whether the term is a view of Viewstamped Replication. */
export function isView(term: string): boolean {
  return /^[1-9]\d*(\..+\.vr)?$/.test(term)
}
