/** A small file system in a private mount namespace. It needs Linux but not root, and cannot outlive the test. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { MissingProgramError } from '../programs.ts'

export interface SmallDisk {
  /** The prefix of a command that sees the disk. */
  readonly enter: readonly string[]
  destroy(): void
}

export async function mountSmallDisk(folder: string, bytes: number): Promise<SmallDisk> {
  mkdirSync(folder, { recursive: true })
  // `cat` keeps the namespace until its input closes.
  const script = `mount -t tmpfs -o size=${bytes} tmpfs "$0" && echo mounted && exec cat`
  const holder = spawn('unshare', ['--map-root-user', '--mount', 'sh', '-c', script, folder])
  const problem = await Promise.race([
    once(holder.stdout, 'data').then(() => undefined),
    once(holder, 'spawn').then(() => text(holder.stderr), String),
  ])
  if (problem !== undefined)
    throw new MissingProgramError(`a small disk needs Linux with user namespaces and util-linux: ${problem}`)
  return {
    enter: ['nsenter', `--target=${holder.pid}`, '--user', '--mount', '--preserve-credentials'],
    destroy: () => void holder.stdin.end(),
  }
}
