/** Cleans up the processes and folders of a benchmark, even if it is interrupted or crashes. */
import type { ChildProcess } from 'node:child_process'
import { constants } from 'node:os'
import { newFolder, removeFolder } from '../../cluster/src/launcher/temp-resources.ts'

/** In order of registration. */
const cleanups = new Set<() => void>()

/** Runs the remaining cleanups when this process exits, also on a signal. */
export function installCleanup(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => process.exit(128 + constants.signals[signal]))
  process.once('exit', () => {
    for (const cleanup of [...cleanups].reverse()) {
      try {
        cleanup()
      } catch (error) {
        process.stderr.write(`something was left behind: ${error}\n`)
      }
    }
  })
}

/** `cleanup` must be synchronous. The returned function unregisters it. */
export function atExit(cleanup: () => void): () => void {
  cleanups.add(cleanup)
  return () => cleanups.delete(cleanup)
}

/** Kills the child at exit. */
export function owned<Child extends ChildProcess>(child: Child): Child {
  const unregister = atExit(() => child.kill('SIGKILL'))
  return child.once('exit', unregister)
}

/** Creates a folder on a real disk, and removes it at exit. */
export function scratchFolder(name: string): string {
  const folder = newFolder(name)
  atExit(() => removeFolder(folder))
  return folder
}
