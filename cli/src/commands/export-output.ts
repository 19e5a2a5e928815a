/** Writes an export to standard output, a pipe or a file. */
import { resolve } from 'node:path'
import { Failure, systemProblem } from '@synod/cluster/process/failure.ts'
import { usageError } from '../program/command.ts'
import { interruptible, isStdout, writeToStdout } from '../program/data-output.ts'

type Send<Piece, Result> = (
  pieces: AsyncIterable<Piece>,
  write: (bytes: Uint8Array) => Promise<void>,
) => Promise<Result>

export async function writeExport<Piece, Result>(
  output: string,
  pieces: AsyncIterable<Piece>,
  send: Send<Piece, Result>,
): Promise<Result> {
  const { isStream, writeOutput } = await import('@synod/cluster/backup/file.ts')
  try {
    if (isStdout(output)) return await send(pieces, writeToStdout)
    const file = resolve(output)
    if (await isStream(file)) return await writeOutput(file, pieces, send)
    await protectBackup(file)
    return await interruptible(signal => writeOutput(file, pieces, send, { signal }))
  } catch (error) {
    throw explainSystemError(error)
  }
}

export async function protectBackup(file: string): Promise<void> {
  const { isBackupFile } = await import('@synod/cluster/backup/file.ts')
  if (await isBackupFile(file))
    throw usageError(`${file} is a backup, and was not replaced: choose another --output`)
}

/** Returns any other error unchanged. */
export function explainSystemError(error: unknown): unknown {
  if (!(error instanceof Error && 'syscall' in error)) return error
  return new Failure(`the export failed: ${systemProblem(error) ?? error.message}`)
}
