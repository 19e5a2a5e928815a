/**
 * Handles output that cannot be written. If its reader went away, as `head` does, the command ends silently, as if by
 * SIGPIPE. If the disk is full, it reports that and fails. A command that serves, or looks after nodes, continues
 * (ND1).
 */
import { exitCode } from '@synod/cluster/process/failure.ts'

/** 128 + SIGPIPE: the exit code that shells report for a program that wrote to a closed pipe. */
const endedByPipe = 141

let goesOn = false

export function endWithReader(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (goesOn) return
      if (error.code === 'EPIPE') process.exit(endedByPipe)
      if (stream === process.stdout) process.stderr.write(`the output cannot be written: ${error.message}\n`)
      process.exit(exitCode.failed)
    })
  }
}

/** For commands that do more than print. */
export function outliveReader(): void {
  goesOn = true
}
