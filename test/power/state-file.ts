/** Cuts the power under a single state file. In a cluster, recovery from peers could hide a lost commit. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { storedVersion, writeUntilKilled } from '../../runtime/src/state-files/sqlite/crash.fixture.ts'
import { importWithCrashes } from '../../runtime/src/state-files/sqlite/import-crash.fixture.ts'
import { unlessInterrupted } from '../chaos/stage.ts'
import { random } from '../seed.ts'
import { Volume } from './volume.ts'

export async function stateFileSurvives(cycles: number): Promise<string> {
  await onVolume(async volume => {
    for (let cycle = 0; cycle < cycles; cycle++) {
      // Every fifth cycle creates its folder and file.
      const data = join(volume.path, `data${Math.floor(cycle / 5)}`)
      const acknowledged = await writeUntilKilled(data, 1 + Math.floor(random() * 12), () =>
        volume.losePower(),
      )
      remount(volume)
      const stored = storedVersion(data)
      assert.ok(
        stored >= acknowledged,
        `commit ${acknowledged} was acknowledged, but the file holds ${stored}`,
      )
    }
  })
  return `${cycles} losses of power, no acknowledged commit lost`
}

/** [DF33] An import commits through a rollback journal instead of the write-ahead log. */
export async function importSurvives(cycles: number): Promise<string> {
  await onVolume(async volume => {
    const data = join(volume.path, 'data')
    for (let cycle = 0; cycle < cycles; cycle++) {
      await importWithCrashes(data, () => 1 + Math.floor(random() * 3), {
        beforeKill: () => volume.losePower(),
        afterKill: () => remount(volume),
      })
      rmSync(data, { recursive: true })
    }
  })
  return `${cycles} imports completed, each after two losses of power`
}

function remount(volume: Volume): void {
  volume.unmount()
  volume.mount()
}

async function onVolume(use: (volume: Volume) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-power-'))
  const volume = new Volume(folder, 'volume')
  const cleanUp = async (): Promise<void> => {
    volume.destroy()
    rmSync(folder, { recursive: true, force: true })
  }
  try {
    volume.format()
    await unlessInterrupted(cleanUp, () => use(volume))
  } finally {
    await cleanUp()
  }
}
