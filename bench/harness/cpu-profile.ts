/** CPU profiles of the main thread of a benchmark's child process. */
import { writeFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'

const inspector = new Session()

export async function startProfile(): Promise<void> {
  inspector.connect()
  await inspector.post('Profiler.enable')
  await inspector.post('Profiler.start')
}

export async function saveProfile(file: string): Promise<void> {
  writeFileSync(file, JSON.stringify((await inspector.post('Profiler.stop')).profile))
  inspector.disconnect()
}
