/** The connection limit of a node (gateway/SPEC.md, GW25). Half of them may be client sockets. */

/** Each connection takes some ten kilobytes of memory. */
const mostByMemory = 16_384
/** File descriptors kept for the node's data and its links to other nodes. */
const reserved = 256

let known: number | undefined

export function mostConnections(): number {
  known ??= byFiles(openFiles())
  return known
}

export function byFiles(files: number): number {
  return Math.min(mostByMemory, Math.floor(Math.max(files - reserved, files / 2)))
}

/** How many files this process may have open. */
function openFiles(): number {
  // Leaves out the names of connected machines, because Node would look them up.
  const excludeNetwork: unknown = Reflect.get(process.report, 'excludeNetwork')
  const report = Object.assign(process.report, { excludeNetwork: true }).getReport()
  Object.assign(process.report, { excludeNetwork })
  const { userLimits } = report as { readonly userLimits?: { readonly open_files?: { soft: unknown } } }
  const files = Number(userLimits?.open_files?.soft)
  return Number.isFinite(files) ? files : Number.POSITIVE_INFINITY
}
