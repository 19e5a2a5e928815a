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

/** The CI suite leaves these to the full suite. It still opens data of each release. */
const outsideCi: readonly string[] = [
  '686c67cb-backup',
  '686c67cb-cluster',
  '686c67cb-warehouse',
  '6d6827d0-backup',
  '6d6827d0-club',
  '6d6827d0-cluster',
  '6d6827d0-studio',
  '6d6827d0-warehouse',
  '6908c58a-backup',
  '6908c58a-bucket',
  '6908c58a-club',
  '6908c58a-cluster',
  '6908c58a-studio',
  '6908c58a-warehouse',
  '759e6106-backup',
  '759e6106-bucket',
  '759e6106-club',
  '759e6106-cluster',
  '759e6106-depot',
  '759e6106-studio',
  '759e6106-warehouse',
  'b4058cae-auction',
  'b4058cae-bucket',
  'b4058cae-club',
  'b4058cae-depot',
  'b4058cae-forum',
  'b4058cae-studio',
  'b4058cae-warehouse',
  'b9e0fc3f-backup',
  'b9e0fc3f-bucket',
  'b9e0fc3f-club',
  'b9e0fc3f-cluster',
  'b9e0fc3f-depot',
  'b9e0fc3f-forum',
  'b9e0fc3f-studio',
  'b9e0fc3f-warehouse',
  'd7cd9f5c-backup',
  'd7cd9f5c-cluster',
  'd7cd9f5c-warehouse',
  'f3f364cc-cluster',
  'f3f364cc-office',
].map(name => `${name}.tar.br`)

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
