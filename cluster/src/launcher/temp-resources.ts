/** Temporary data folders and free ports, for benchmarks. */
import { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const tmpfsMagic = 0x01021994

/** Creates a folder on a real disk: on tmpfs, an fsync is free, which would distort the results. */
export function newFolder(name: string): string {
  const inMemory = statfsSync(tmpdir()).type === tmpfsMagic
  const parent = inMemory ? join(process.cwd(), '.synod') : tmpdir()
  mkdirSync(parent, { recursive: true })
  return mkdtempSync(join(parent, `synod-bench-${name}-`))
}

export function removeFolder(folder: string): void {
  rmSync(folder, { recursive: true, force: true })
}

/** The first of `count` consecutive free ports. The default range is below that of the tests, which may run at the same time. */
export async function freePorts(count: number, min = 10_000, max = 19_999): Promise<number> {
  for (let attempt = 0; attempt < 50; attempt++) {
    const first = min + Math.floor(Math.random() * (max - min - count + 2))
    const free = await Promise.all(Array.from({ length: count }, (_, at) => isFree(first + at)))
    if (free.every(Boolean)) return first
  }
  throw new Error(`found no ${count} consecutive free ports between ${min} and ${max}`)
}

function isFree(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
