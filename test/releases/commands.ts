/** CLI commands that must succeed. */
import assert from 'node:assert/strict'
import type { CliResult } from '../processes/cluster.fixture.ts'

/** Returns the standard output. Throws with all output if the exit code is not 0. */
export async function outputOf(command: Promise<CliResult>): Promise<string> {
  const { code, stdout, stderr } = await command
  assert.equal(code, 0, `exit code ${code}: ${stdout}${stderr}`)
  return stdout
}
