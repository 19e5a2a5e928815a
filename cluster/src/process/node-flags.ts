/**
 * Limits a node's memory from its start, and tunes its compiler: flags for V8, and environment variables for glibc.
 *
 * V8 would let each half of the young generation grow to 64 MB under load and keep it. After loading 300,000 rows,
 * that is a quarter of a node's memory. V8 and glibc read these settings only when a process starts. So whoever
 * starts a node passes them, and a node that was started without them restarts itself.
 */
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'

const flag = '--max-semi-space-size'

const halfMb = 32

/**
 * Where most objects of a line of code outlive a young collection, V8 begins to create them among the old objects. The
 * requests of many callers are such objects while they wait. They then stay until a full collection, with all that they
 * refer to: with 512 callers, this takes a fifth of the processor time of a put.
 */
const createYoung = '--no-allocation-site-pretenuring'

/**
 * V8 would go through the whole heap after each 64 MB of buffers, however short they live. With a gigabyte of data, that
 * takes half of a node's time while a shard moves.
 */
const countBuffers = '--external-memory-accounted-in-global-limit'

/**
 * V8 compiles a function well after some thousand calls. Much of a node's time goes into code that runs once in a turn,
 * and would wait minutes for it. With still lower numbers, much is compiled before its types are known, and again.
 */
const compileSoon = ['--invocation-count-for-maglev=200', '--invocation-count-for-turbofan=700']

/**
 * A young collection takes some milliseconds. Where cores are busy, its helper threads wait as long for one, and the node
 * waits for them.
 */
const collectAlone = '--no-parallel-scavenge'

/** A V8 that does not know a flag would refuse to start. */
const ofNode24 = process.versions.v8.startsWith('13.') ? [countBuffers, collectAlone, ...compileSoon] : []

/** For the command line of a node. */
export const nodeFlags: readonly string[] = [`${flag}=${halfMb}`, createYoung, ...ofNode24]

const heapFlag = '--max-old-space-size'

/** For the command line of the dashboard. It keeps its data on disk, and leaves the memory to the nodes. */
export const dashboardFlags: readonly string[] = [`${flag}=16`, `${heapFlag}=512`]

/** The share of the machine's memory for the heaps of all its nodes. */
const heapsShare = 3 / 4

/**
 * Heap limits for nodes that share a machine. On a small machine, V8 lets each heap grow to half of the memory, as if
 * it were alone. The system would then end the nodes before they notice that they are full. The user's own choice
 * stays.
 */
export function heapFlags(
  nodes: number,
  { memoryBytes, defaultBytes, chosen }: Machine = machine(),
): string[] {
  const bytes = (heapsShare * memoryBytes) / nodes
  if (bytes >= defaultBytes || chosen.includes(heapFlag)) return []
  return [`${heapFlag}=${Math.floor(bytes / 2 ** 20)}`]
}

interface Machine {
  readonly memoryBytes: number
  /** The heap limit that V8 sets by itself. */
  readonly defaultBytes: number
  /** The V8 flags that nodes inherit. */
  readonly chosen: string
}

/** The memory of the machine, or the limit of the container. */
export function memoryLimitBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
}

function machine(): Machine {
  return {
    memoryBytes: memoryLimitBytes(),
    defaultBytes: getHeapStatistics().heap_size_limit,
    chosen: normal(process.env.NODE_OPTIONS),
  }
}

/** V8 also accepts its flags written with `_`. */
function normal(flags = ''): string {
  return flags.replaceAll('_', '-')
}

/**
 * Settings for glibc. Buffers from the first size on are mapped separately, and returned when they are freed. Free
 * memory at the end of the heap is returned from the second size on. By default, glibc changes both values while it
 * runs. A smaller first size saves 20 MB of a node with 300,000 rows, but is expensive if frames are as large: with
 * 128 KB, a put of 2,048 callers took 250 to 680 µs in the kernel instead of 10.
 */
const largeBufferBytes = 4 << 20
const largeRestBytes = 32 << 20

/** For the environment of a node, unless its user sets these variables. */
export const nodeEnvironment: Readonly<Record<string, string>> = {
  MALLOC_MMAP_THRESHOLD_: String(largeBufferBytes),
  MALLOC_TRIM_THRESHOLD_: String(largeRestBytes),
  NODE_ENV: 'production',
}

/**
 * Restarts the same process with the flags and the environment of a node. It keeps its id, its terminal and its
 * signals. Returns if the flags are already set, if the user chose others, or if the system has no `execve`.
 */
export function beginWithNodeFlags(): void {
  const chosen = normal([...process.execArgv, process.env.NODE_OPTIONS].join(' '))
  if (chosen.includes(flag) || process.execve === undefined || process.platform === 'win32') return
  const args = [process.execPath, ...process.execArgv, ...nodeFlags, ...process.argv.slice(1)]
  process.execve(process.execPath, args, { ...nodeEnvironment, ...process.env })
}
