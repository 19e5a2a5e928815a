/**
 * The worker's program, as a CommonJS script. The package build replaces this file with one that returns the compiled
 * program (cluster/packages/embedded-worker.ts): a string survives an application's bundler and minifier.
 */
import { fileURLToPath } from 'node:url'

export function workerSource(): string {
  const entry = fileURLToPath(new URL('./worker.ts', import.meta.url))
  // The thread rarely exits by itself, which is when the cache would be written.
  return `require('node:module').enableCompileCache(); require(${JSON.stringify(entry)}); require('node:module').flushCompileCache()`
}
