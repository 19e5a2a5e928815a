/** The backups of a started node: those that an operator asks for, and the habit of its configuration. */
import { BackupHabit, type LastBackup } from '../backup/habit.ts'
import { BackupSource } from '../backup/source.ts'
import type { NodeConfig } from '../config/config.ts'
import { Failure } from '../process/failure.ts'
import type { Log } from './log/log.ts'
import { currentMap, leadsDirectory } from './members/directory.ts'
import type { StartedActors } from './start-actors.ts'

export interface Backups {
  readonly source: BackupSource
  /** Undefined without the habit. */
  last(): LastBackup | undefined
  stop(): void
}

export function startBackups(
  { backup, cluster, node, keyspaces }: NodeConfig,
  { running, present, agreement }: StartedActors,
  log: Log,
): Backups {
  const source = new BackupSource({
    node: running,
    cluster,
    keyspaces,
    earlier: agreement.earlier,
    async map() {
      const { source, map } = await currentMap(running, present.now)
      if (source !== 'directory') throw new Failure('the directory has no leader')
      return map
    },
  })
  const leads = () => leadsDirectory(running)
  const ports = { source, cluster, node, log, nowMs: () => Date.now(), leads }
  const habit = backup && new BackupHabit(backup, ports)
  return { source, last: () => habit?.told(), stop: () => habit?.stop() }
}
