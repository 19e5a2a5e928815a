/** The archives in `folders/`. Opening them needs neither git history nor a network. */
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { unpack } from './packed.ts'
import type { ReleasedCommit } from './released.ts'

const folders = join(import.meta.dirname, 'folders')

/** The archives of one kind, from all releases. */
export function named(kind: string): string[] {
  const names = readdirSync(folders).filter(name => name.endsWith(`-${kind}.tar.br`))
  if (names.length === 0) throw new Error(`${folders} has no archive of the kind ${kind}`)
  return names
}

/** These are slow to check, and the CI suite opens the application data of their release with `studio` and `bucket`. */
const outsideCi: readonly string[] = ['6d6827d0-warehouse.tar.br', '6d6827d0-club.tar.br']

export function namedInCi(kind: string): string[] {
  return named(kind).filter(name => !outsideCi.includes(name))
}

export function namedOutsideCi(kind: string): string[] {
  return named(kind).filter(name => outsideCi.includes(name))
}

export function commitOf(name: string): ReleasedCommit {
  return name.slice(0, name.indexOf('-')) as ReleasedCommit
}

/** Unpacks an archive. The parent folder of `data` is removed if the test passes. */
export async function opened<Confirmed>(name: string): Promise<{ data: string; confirmed: Confirmed }> {
  const folder = await unpack(join(folders, name))
  onTestFinished(({ task }) => {
    if (task.result?.state !== 'fail') rmSync(folder, { recursive: true })
  })
  const confirmed = JSON.parse(readFileSync(join(folder, 'confirmed.json'), 'utf8')) as Confirmed
  return { data: join(folder, 'data'), confirmed }
}
