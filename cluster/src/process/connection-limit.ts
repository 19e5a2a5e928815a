/** The connection limit of a node. Half of the connections may be client sockets. */

/** Each connection takes some ten kilobytes of memory. */
const maxByMemory = 16_384
/** File descriptors kept for the node's data and its links to other nodes. */
const reservedFiles = 256

let cachedLimit: number | undefined

export function connectionLimit(): number {
  cachedLimit ??= limitForFiles(openFileLimit())
  return cachedLimit
}

export function limitForFiles(files: number): number {
  return Math.min(maxByMemory, Math.floor(Math.max(files - reservedFiles, files / 2)))
}

function openFileLimit(): number {
  // Excludes the host names of peers, which Node would resolve.
  const excludeNetwork: unknown = Reflect.get(process.report, 'excludeNetwork')
  const report = Object.assign(process.report, { excludeNetwork: true }).getReport()
  Object.assign(process.report, { excludeNetwork })
  const { userLimits } = report as { readonly userLimits?: { readonly open_files?: { soft: unknown } } }
  const files = Number(userLimits?.open_files?.soft)
  return Number.isFinite(files) ? files : Number.POSITIVE_INFINITY
}
