/** The errors of a fenced node (../SPEC.md, ND70 and ND71), which all client paths share. */

export function fencedRejection(reason: string): string {
  return `the node has stopped serving requests: ${reason}; no changes were applied`
}

export function fencedInFlight(reason: string): string {
  return `the node stopped serving during the request: ${reason}`
}
