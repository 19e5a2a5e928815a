/** `synod dashboard` for nodes that have no launcher. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { dirname, join } from 'node:path'
import { expect } from '@playwright/test'
import { clusterProgram } from '../../cli/src/cli-program.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'

/** The dashboard keeps its data next to the secret file. */
export async function withDashboard(
  { url, secretFile }: { readonly url: string; readonly secretFile: string },
  use: (dashboard: string, stop: () => void) => Promise<void>,
): Promise<void> {
  const port = String(await freeBasePort())
  const flags = ['--nodes', url, '--secret-file', secretFile, '--port', port]
  const args = [clusterProgram, 'dashboard', ...flags, '--data', join(dirname(secretFile), 'dashboard')]
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] })
  const exited = once(child, 'exit')
  try {
    const dashboard = `http://127.0.0.1:${port}`
    const html = () => asOwner(dashboard).then(response => response.text(), String)
    await expect.poll(html, { timeout: 240_000 }).toContain('/assets/')
    await use(dashboard, () => child.kill())
  } finally {
    child.kill()
    await exited
  }
}
