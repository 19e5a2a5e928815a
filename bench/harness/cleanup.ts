/** What a bench must not leave behind if it is interrupted or crashes: processes and folders. */
import type { ChildProcess } from 'node:child_process'
import { constants } from 'node:os'
import { newFolder, removeFolder } from '../../cluster/src/launcher/temp-resources.ts'

/** In the order in which the things were made. */
const removals = new Set<() => void>()

/** From now on, all that is still there is removed when this process ends, also by a signal. */
export function removeLeftoversAtExit(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => process.exit(128 + constants.signals[signal]))
  process.once('exit', () => {
    for (const remove of [...removals].reverse()) {
      try {
        remove()
      } catch (error) {
        process.stderr.write(`something was left behind: ${error}\n`)
      }
    }
  })
}

/** `remove` must be synchronous. Call the returned function once the thing is gone. */
export function atExit(remove: () => void): () => void {
  removals.add(remove)
  return () => removals.delete(remove)
}

/** The same child, which now does not outlive the bench. */
export function owned<Child extends ChildProcess>(child: Child): Child {
  const forget = atExit(() => child.kill('SIGKILL'))
  return child.once('exit', forget)
}

/** A new folder on a real disk, which does not outlive the bench. */
export function scratchFolder(name: string): string {
  const folder = newFolder(name)
  atExit(() => removeFolder(folder))
  return folder
}
