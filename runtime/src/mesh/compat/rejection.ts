/** Nodes before 0.5.0 omit `reason` when they reject a connection because of TLS. */
export function rejectionReasonIn(detail: string): 'tls' | undefined {
  return detail.startsWith('TLS ') ? 'tls' : undefined
}
