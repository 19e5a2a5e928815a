/** Cuts the power under a single state file. In a cluster, recovery from peers could hide a lost commit. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { storedVersion, writeUntilKilled } from '../../runtime/src/state/sqlite-crash.fixture.ts'
import { unlessInterrupted } from '../chaos/stage.ts'
import { random } from '../seed.ts'
import { Volume } from './volume.ts'

export async function stateFileSurvives(cycles: number): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-power-'))
  const volume = new Volume(folder, 'volume')
  const cleanUp = async (): Promise<void> => {
    volume.destroy()
    rmSync(folder, { recursive: true, force: true })
  }
  try {
    volume.format()
    await unlessInterrupted(cleanUp, async () => {
      for (let cycle = 0; cycle < cycles; cycle++) {
        // Every fifth cycle creates its folder and file.
        const data = join(volume.path, `data${Math.floor(cycle / 5)}`)
        const acknowledged = await writeUntilKilled(data, 1 + Math.floor(random() * 12), () =>
          volume.losePower(),
        )
        volume.unmount()
        volume.mount()
        const stored = storedVersion(data)
        assert.ok(
          stored >= acknowledged,
          `commit ${acknowledged} was acknowledged, but the file holds ${stored}`,
        )
      }
    })
  } finally {
    await cleanUp()
  }
  return `${cycles} losses of power, no acknowledged commit lost`
}
