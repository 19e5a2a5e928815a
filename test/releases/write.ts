/**
 * Writes the folders of a released commit, which every later release must open: `node test/releases/write.ts COMMIT`.
 * Further arguments select kinds of fixtures; the default is all that the release supports.
 */
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pack } from './packed.ts'
import { checkOut, installationOf } from './released.ts'
import { removeBallast, removeLocalPaths } from './stored-files.ts'
import { writeAuction } from './write-auction.ts'
import { writeBackup } from './write-backup.ts'
import { writeBucket } from './write-bucket.ts'
import { writeClub } from './write-club.ts'
import { writeCluster } from './write-cluster.ts'
import { writeDepot } from './write-depot.ts'
import { writeForum } from './write-forum.ts'
import { writeOffice } from './write-office.ts'
import { writeStudio } from './write-studio.ts'
import { writeWarehouse } from './write-warehouse.ts'

/** Some moments cannot be forced: an election may come in between. */
const mostTries = 5

type Kind =
  | 'cluster'
  | 'office'
  | 'warehouse'
  | 'backup'
  | 'club'
  | 'studio'
  | 'bucket'
  | 'depot'
  | 'forum'
  | 'auction'
interface Features {
  readonly kinds: readonly Kind[]
  readonly quorums: string | undefined
  readonly canReconfigure: boolean
  readonly hasVersion3: boolean
}
const current: Features = {
  kinds: ['cluster', 'warehouse', 'backup', 'club', 'studio', 'bucket', 'depot', 'forum', 'auction'],
  quorums: 'presence',
  canReconfigure: true,
  hasVersion3: true,
}
const earlier: Readonly<Record<string, Features>> = {
  cdf0ece: { kinds: ['cluster'], quorums: undefined, canReconfigure: false, hasVersion3: false },
  f3f364cc: { kinds: ['cluster', 'office'], quorums: 'presence', canReconfigure: false, hasVersion3: false },
  d7cd9f5c: { ...current, kinds: ['cluster', 'office', 'warehouse', 'backup'], hasVersion3: false },
  '686c67cb': { ...current, kinds: ['cluster', 'warehouse', 'backup', 'club'] },
  '6d6827d0': { ...current, kinds: ['cluster', 'warehouse', 'backup', 'club', 'studio', 'bucket'] },
  '6908c58a': { ...current, kinds: ['cluster', 'warehouse', 'backup', 'club', 'studio', 'bucket', 'depot'] },
  '759e6106': { ...current, kinds: current.kinds.filter(kind => kind !== 'auction') },
}

const [commit, ...selected] = process.argv.slice(2)
if (commit === undefined) throw new Error('which commit? node test/releases/write.ts COMMIT [KIND…]')
const { kinds, ...features } = earlier[commit] ?? current
const unknown = selected.find(name => !kinds.some(kind => kind === name))
if (unknown !== undefined)
  throw new Error(`${commit} has no fixture ${unknown}; choose from ${kinds.join(', ')}`)
const installation = await installationOf(commit)
const source = await checkOut(commit)
// Failed steps store their stacks, which would put local paths into the fixtures.
process.env.NODE_OPTIONS = '--stack-trace-limit=0'
const writers: Readonly<Record<Kind, (data: string) => Promise<unknown>>> = {
  cluster: data => writeCluster({ source, data, ...features }),
  office: data => writeOffice(source, data),
  warehouse: data => writeWarehouse(source, data),
  backup: data => writeBackup(source, data, features.hasVersion3),
  club: data => writeClub(source, data),
  studio: data => writeStudio(source, data),
  bucket: data => writeBucket(source, data),
  depot: data => writeDepot(source, data),
  forum: data => writeForum(source, data),
  auction: data => writeAuction(source, data),
}
for (const kind of kinds)
  if (selected.length === 0 || selected.includes(kind)) await write(kind, writers[kind])
rmSync(source, { recursive: true })

async function write(kind: string, work: (data: string) => Promise<unknown>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-write-'))
  const confirmed = await retried(() => {
    rmSync(join(folder, 'data'), { recursive: true, force: true })
    return work(join(folder, 'data'))
  })
  writeFileSync(join(folder, 'confirmed.json'), JSON.stringify(confirmed))
  removeBallast(folder)
  removeLocalPaths(folder, installation)
  const file = join(import.meta.dirname, 'folders', `${commit}-${kind}.tar.br`)
  mkdirSync(join(import.meta.dirname, 'folders'), { recursive: true })
  await pack(folder, file)
  rmSync(folder, { recursive: true })
  console.log(`${file}: ${statSync(file).size} bytes`)
}

async function retried<T>(work: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await work()
    } catch (error) {
      if (tries === mostTries) throw error
      console.error(`try ${tries}:`, error)
    }
  }
}
