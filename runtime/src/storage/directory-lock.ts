/**
 * [ST22] Locks on a directory that belong to a descriptor. SQLite's POSIX locks belong to the process, which loses them
 * when it closes any descriptor of the file, as a copy of the folder does. These locks store nothing in the folder.
 */
import { spawnSync } from 'node:child_process'
import { closeSync, constants, openSync, statSync } from 'node:fs'
import { createServer } from 'node:net'

type Release = () => void

/** How long an open waits for the lock of a process that is just ending. */
export const lockWait_ms = 500
/** `O_EXLOCK` of macOS and the BSDs, which Node.js passes on but does not name. */
const exclusiveLock = 0x20
const held = new Map<string, { holders: number; readonly release: Release }>()

/** Undefined if another process or thread holds the lock. Callers in one thread share it. */
export function tryLockDirectory(folder: string): Release | undefined {
  // On Windows, SQLite's own locks belong to a handle.
  if (process.platform === 'win32') return () => {}
  const { dev, ino } = statSync(folder, { bigint: true })
  const id = `${dev}:${ino}`
  const release = held.get(id)?.release ?? acquireWithRetries(folder, id)
  if (release === undefined) return undefined
  const lock = held.get(id) ?? { holders: 0, release }
  held.set(id, lock)
  lock.holders++
  let isReleased = false
  return () => {
    if (isReleased) return
    isReleased = true
    if (--lock.holders > 0) return
    held.delete(id)
    release()
  }
}

function acquireWithRetries(folder: string, id: string): Release | undefined {
  for (let pauseMs = lockWait_ms / 16; ; pauseMs *= 2) {
    const release = /darwin|bsd/.test(process.platform) ? lockOnBsd(folder) : lockOnLinux(folder, id)
    if (release !== undefined || pauseMs >= lockWait_ms) return release
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs)
  }
}

function lockOnBsd(folder: string): Release | undefined {
  try {
    const descriptor = openSync(folder, constants.O_RDONLY | constants.O_NONBLOCK | exclusiveLock)
    return () => closeSync(descriptor)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EAGAIN') return undefined
    if (code === 'EMFILE' || code === 'ENFILE') throw error
    // The file system has no such locks, which leaves those of SQLite.
    return () => {}
  }
}

/** Takes both locks: a socket name does not reach other containers, and minimal images have no `flock` command. */
function lockOnLinux(folder: string, id: string): Release | undefined {
  // The descriptor also keeps the inode number from being reused.
  const descriptor = openSync(folder, 'r')
  const unbind = bindName(id) ?? (canBindNames() ? undefined : () => {})
  const release = (): void => {
    unbind?.()
    closeSync(descriptor)
  }
  if (unbind !== undefined && flock(descriptor) !== 'busy') return release
  release()
  return undefined
}

/** Binds an abstract Unix socket. The result is known at once, but the reason for a failure only later. */
function bindName(id: string): Release | undefined {
  const server = createServer(socket => socket.destroy()).on('error', () => {})
  try {
    // Some versions of Node.js pad a shorter name. Without `exclusive`, node:cluster workers would share the socket.
    server.listen({ path: `\0synod-folder-${id}`.padEnd(108, '.'), exclusive: true }).unref()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_ACCESS_DENIED') throw error
  }
  return server.listening ? () => void server.close() : undefined
}

/** False in a sandbox that forbids Unix sockets. */
function canBindNames(): boolean {
  const unbind = bindName(crypto.randomUUID())
  unbind?.()
  return unbind !== undefined
}

/** Node.js has no flock(2). The command locks the descriptor that it inherits, and the lock outlives the command. */
function flock(descriptor: number): 'locked' | 'busy' | 'unavailable' {
  if (process.permission?.has('child') === false) return 'unavailable'
  const { status, stderr } = spawnSync('flock', ['-n', '0'], {
    stdio: [descriptor, 'ignore', 'pipe'],
    env: { PATH: `/usr/bin:/bin:${process.env.PATH ?? '/bin'}` },
  })
  if (status === 0) return 'locked'
  // BusyBox exits with 1 after other errors too, but then prints them.
  return status === 1 && stderr.length === 0 ? 'busy' : 'unavailable'
}
