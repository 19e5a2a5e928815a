/** Makes the SQLite copy for `export --format sqlite` and `sql`. */
import { accessSync, constants, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { isStream } from '@synod/cluster/backup/file.ts'
import { Scratch } from '@synod/cluster/backup/scratch.ts'
import type { ExportSummary } from '../export/ndjson.ts'
import { convert } from '../export/sqlite/convert.ts'
import { type Copy, explainCopyError, TemporaryCopy } from '../export/sqlite/copy.ts'
import { usageError } from '../program/command.ts'
import { isStdout } from '../program/data-output.ts'
import { loadDefinitions } from './actor-module.ts'
import { explainSystemError, protectBackup, writeExport } from './export-output.ts'
import { loadSnapshot, type SourceOptions } from './export-source.ts'
import { restoreDefaultSignals } from './sql-signals.ts'

/** Also writes the copy to `output`, if that is given. The caller must close the copy. */
export async function createCopy(
  backup: string | undefined,
  options: SourceOptions,
  output: string | undefined,
): Promise<{ readonly copy: Copy; readonly summary: ExportSummary }> {
  const scratch = new Scratch()
  let copy: TemporaryCopy | undefined
  try {
    if (output !== undefined && !isStdout(output)) await checkOutput(resolve(output))
    const actors =
      options.module === undefined ? undefined : (await loadDefinitions(options.module, [])).actors
    if (actors !== undefined) restoreDefaultSignals()
    const snapshot = await loadSnapshot(backup, options, scratch)
    copy = new TemporaryCopy()
    const summary = await convert(snapshot, copy.database, {
      keyspaces: options.keyspace,
      warnings: snapshot.warnings ?? [],
      actors,
      skipsUnreadable: options.skipUnreadable,
      pause: () => scratch.pause(),
    })
    scratch.close()
    copy.commit(summary.header)
    if (output !== undefined) {
      await writeExport(output, copy.chunks(), async (chunks, write) => {
        for await (const chunk of chunks) await write(chunk)
      })
    }
    return { copy, summary }
  } catch (error) {
    copy?.close()
    throw explainSystemError(explainCopyError(scratch.explain(error)))
  } finally {
    scratch.close()
  }
}

/** The file is written last, so a mistake in its name would otherwise cost a whole export. */
async function checkOutput(file: string): Promise<void> {
  if (await isStream(file)) return
  await protectBackup(file)
  accessSync(dirname(file), constants.W_OK)
  if (statSync(file, { throwIfNoEntry: false })?.isDirectory())
    throw usageError(`${file} is a folder: name a file`)
  // SQLite would apply these changes to the new file, and corrupt it.
  const journal = [`${file}-wal`, `${file}-journal`].find(
    path => statSync(path, { throwIfNoEntry: false })?.size,
  )
  if (journal !== undefined) {
    throw usageError(
      `${file} was not replaced, because ${journal} has changes to it: close the program that uses it, or choose another file`,
    )
  }
}
