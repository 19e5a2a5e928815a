/**
 * The programs of the storage threads, as CommonJS scripts. The package build replaces this file with one that returns the
 * compiled programs (cli/packages/embedded-worker.ts): a string survives an application's bundler and minifier.
 */
import { fileURLToPath } from 'node:url'

export const workerEntries = { storage: '../state-files/worker.ts', commit: './commit-worker.ts' } as const
export type WorkerName = keyof typeof workerEntries

export function workerSource(name: WorkerName): string {
  const entry = fileURLToPath(new URL(workerEntries[name], import.meta.url))
  // The thread rarely exits by itself, which is when the cache would be written.
  return `require('node:module').enableCompileCache(); require(${JSON.stringify(entry)}); require('node:module').flushCompileCache()`
}
