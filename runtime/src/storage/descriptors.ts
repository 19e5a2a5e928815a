/**
 * [ST54] Spare file descriptors, for when the application's connections have used up all others. This thread accepts no
 * connection during synchronous work, so that work gets the descriptors that were released just before it.
 */
import { closeSync, openSync } from 'node:fs'
import { DescriptorsExhausted } from './storage.ts'

let spareCount = 0
/** Work that keeps its files open leaves these for work that closes them again. */
const briefCount = 2
const spares: number[] = []
/** Paths that can be opened. `/dev/null` may be outside the permissions of the process. */
const sources: string[] = []

/** Keeps descriptors of `path` until the returned function is called. The process must hold no POSIX lock on it. */
export function reserveDescriptors(path: string, count = 24): () => void {
  spareCount = Math.max(spareCount, count)
  sources.push(path)
  refillDescriptors()
  return () => {
    sources.splice(sources.indexOf(path), 1)
    // They would keep its file system from being unmounted.
    releaseSpares(0)
    refillDescriptors()
  }
}

/** False if the process has too few free descriptors. */
export function refillDescriptors(count: number = spareCount): boolean {
  const source = sources.at(-1)
  try {
    while (source !== undefined && spares.length < count) spares.push(openSync(source, 'r'))
    return true
  } catch (error) {
    // The store itself reports a folder that has become unusable (ST53).
    return !lacksDescriptors(error)
  }
}

/** Whether `count` files can be opened without the spare descriptors. */
export function hasFreeDescriptors(count: number): boolean {
  const hasThem = refillDescriptors(spareCount + count)
  releaseSpares(spareCount)
  return hasThem
}

export function lacksDescriptors(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code
  return code === 'EMFILE' || code === 'ENFILE' || error instanceof DescriptorsExhausted
}

/** Runs synchronous `work`. If it lacks descriptors, it runs once more, with the spare ones. */
export function withSpareDescriptors<T>(work: () => T, { keepsFilesOpen = false } = {}): T {
  try {
    return work()
  } catch (error) {
    if (!lacksDescriptors(error)) throw error
  }
  releaseSpares(keepsFilesOpen ? briefCount : 0)
  try {
    return work()
  } finally {
    refillDescriptors()
  }
}

function releaseSpares(remaining: number): void {
  for (const descriptor of spares.splice(remaining)) closeSync(descriptor)
}
