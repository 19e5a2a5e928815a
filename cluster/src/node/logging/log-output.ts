/**
 * The output of a process's log (node/SPEC.md, ND1 to ND3). Only readers need it, so it never throws: a line that
 * cannot be written is lost and counted. Each line is written at once, so that the last one before a crash is there.
 */

import {
  closeSync,
  constants,
  copyFileSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  truncateSync,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { isatty } from 'node:tty'
import { withSpareDescriptors } from '@synod/runtime/descriptors'
import { maxTailBytes, readLogTail, withoutFirstLine } from './recent-lines.ts'

/** The limit of a log file. The lines before it are in `<file>.1`, which is as large. */
export const maxLogBytes = 16 * 1024 * 1024

/** The number of missing lines in a log, and the latest reason. */
export interface Gap {
  readonly lines: number
  readonly why: string
}

export class LogOutput {
  readonly #descriptor: number
  /** Undefined for outputs that we must not limit: a terminal, a pipe, a device. */
  readonly #file: string | undefined
  readonly #write: typeof writeSync
  #bytes = 0
  #lost = 0
  #gap: Gap | undefined
  #isFailing = false
  /** Whether the last line is incomplete. */
  #isTorn = false
  #isClosed = false
  /** The last lines of an output that cannot be read back. */
  #tail = ''

  /** `target` is a file or a standard stream. Standard output replaces a file that cannot be opened. `write` is for tests. */
  constructor(target: string | 1 | 2 = 1, write = writeSync) {
    const file = typeof target === 'string' ? target : undefined
    this.#write = write
    const opened = file === undefined ? undefined : this.#open(file)
    this.#descriptor = opened ?? standardStream(target === 2 ? 2 : 1)
    const stats = opened === undefined ? undefined : fstatSync(opened)
    if (stats?.isFile() !== true) return
    this.#file = file
    this.#bytes = stats.size
  }

  /** How many lines could not be written. */
  get lost(): number {
    return this.#lost
  }

  /** [ND90] Whether the lines already go to a terminal, a log collector, or the same file as standard error. */
  reachesOperator(): boolean {
    const [own, errors] = [fstatSync(this.#descriptor), fstatSync(2)]
    if (own.dev === errors.dev && own.ino === errors.ino) return true
    return own.isFIFO() || own.isSocket() || isatty(this.#descriptor)
  }

  /** Releases the descriptor. Later lines are dropped, because its number may then belong to another file. */
  close(): void {
    if (!this.#isClosed && this.#descriptor > 2) closeSync(this.#descriptor)
    this.#isClosed = true
  }

  /** The last lines. Those of a file include earlier processes. Rejects if the file cannot be read. */
  async tail(): Promise<string> {
    return this.#file === undefined ? this.#tail : readLogTail(this.#file)
  }

  write(line: string): void {
    if (this.#isClosed) return
    if (this.#file === undefined) this.#tail += line
    if (this.#tail.length > maxTailBytes) this.#tail = withoutFirstLine(this.#tail.slice(-maxTailBytes / 2))
    const bytes = Buffer.from(this.#isTorn ? `\n${line}` : line)
    let written = 0
    try {
      this.#keepBound(bytes.length)
      while (written < bytes.length) written += this.#write(this.#descriptor, bytes, written)
      this.#isFailing = this.#isTorn = false
    } catch (error) {
      this.#isFailing = true
      this.#isTorn ||= written > 0
      this.#lost += 1
      this.#miss(1, error)
    }
    this.#bytes += written
  }

  /** The lines missing before the last one, reported once. Undefined while lines are still being lost. */
  takeGap(): Gap | undefined {
    if (this.#isFailing) return undefined
    const gap = this.#gap
    this.#gap = undefined
    return gap
  }

  #miss(lines: number, error: unknown): void {
    this.#gap = { lines: (this.#gap?.lines ?? 0) + lines, why: String(error) }
  }

  #open(file: string): number | undefined {
    try {
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
      return openSync(file, 'a', 0o600)
    } catch (error) {
      this.#miss(0, error)
      return undefined
    }
  }

  /**
   * Copies and truncates the file instead of renaming it, because V8's last message before the process ends goes to
   * the same open file. If there is no room for the older lines, they are lost: the newest ones tell the reason.
   */
  #keepBound(more: number): void {
    if (this.#file === undefined || this.#bytes + more <= maxLogBytes) return
    try {
      const file = this.#file
      withSpareDescriptors(() => copyFileSync(file, `${file}.1`, constants.COPYFILE_FICLONE))
    } catch (error) {
      this.#miss(0, error)
    }
    // Windows cannot truncate through a descriptor that is open for appending.
    if (process.platform === 'win32') truncateSync(this.#file)
    else ftruncateSync(this.#descriptor)
    this.#bytes = 0
  }
}

/**
 * A reader that has stopped (Ctrl-S in a terminal, a log collector that hangs) would stop the whole node. Where Linux
 * allows it, the output is opened again so that a full pipe refuses a write, and only that line is lost.
 */
function standardStream(descriptor: 1 | 2): number {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants
  try {
    // A socket cannot be opened again, but Node.js makes it non-blocking when it creates the stream.
    if (descriptor === 2) void process.stderr.fd
    const stats = fstatSync(descriptor)
    if (!stats.isFIFO() && !stats.isCharacterDevice()) return descriptor
    return openSync(`/proc/self/fd/${descriptor}`, O_WRONLY | O_NONBLOCK | O_NOCTTY)
  } catch {
    // Another system, another user's terminal, or a closed stream.
    return descriptor
  }
}
