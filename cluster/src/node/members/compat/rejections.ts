/** A release without read replicas rejects the unknown field, and names it only in the text of its response. */
export function lacksReadReplicas(status: number, detail: string): boolean {
  return status === 400 && detail.includes('readReplica')
}
