/** Remembers how far the nodes have been read, for the dashboard's next process. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import type { CollectorOptions } from './collector.ts'
import type { Progress } from './node-recordings.ts'

/** For the archives, and for a node without progress. */
const maxLookBackMs = 3_600_000
/** Without the file, the cluster has just been created. */
const firstLookBackMs = 30_000
/** While no request arrives. */
const rewriteMs = 60_000

const schema = z.object({
  untilMs: z.number(),
  nodes: z.record(z.string(), z.object({ blockMs: z.number(), requests: z.number() })).default({}),
})

export class ProgressFile {
  readonly resume: CollectorOptions['resume']
  readonly #path: string
  #written = { nodes: {}, atMs: 0 }

  constructor(path: string) {
    this.#path = path
    const nowMs = Date.now()
    const { untilMs, nodes } = this.#read() ?? { untilMs: nowMs, nodes: {} }
    this.resume = { fromMs: Math.max(untilMs - firstLookBackMs, nowMs - maxLookBackMs), nodes }
  }

  write(nodes: Readonly<Record<string, Progress>>, untilMs: number): void {
    if (isDeepStrictEqual(nodes, this.#written.nodes) && Math.abs(untilMs - this.#written.atMs) < rewriteMs)
      return
    this.#written = { nodes, atMs: untilMs }
    try {
      writeFileSync(`${this.#path}.0`, JSON.stringify({ untilMs, nodes }), { mode: 0o600 })
      renameSync(`${this.#path}.0`, this.#path)
    } catch {
      // On a full disk, the next process repeats some traces. The store and Jaeger recognize their span IDs.
    }
  }

  #read(): z.infer<typeof schema> | undefined {
    try {
      return schema.parse(JSON.parse(readFileSync(this.#path, 'utf8')))
    } catch {
      // There was no earlier process, or the file is corrupt.
      return undefined
    }
  }
}
