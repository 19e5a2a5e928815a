/**
 * Writes the folders of a released commit, which every later release must open: `node test/releases/write.ts COMMIT`.
 * Further arguments select kinds of fixtures; the default is all of them.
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
import { writeHarbour } from './write-harbour.ts'
import { writeStudio } from './write-studio.ts'
import { writeWarehouse } from './write-warehouse.ts'

/** Some moments cannot be forced: an election may come in between. */
const maxTries = 5

type Writer = (source: string, data: string) => Promise<unknown>

const writers: Readonly<Record<string, Writer>> = {
  cluster: writeCluster,
  warehouse: writeWarehouse,
  backup: writeBackup,
  club: writeClub,
  studio: writeStudio,
  bucket: writeBucket,
  depot: writeDepot,
  forum: writeForum,
  auction: writeAuction,
  harbour: writeHarbour,
}
const kinds = Object.keys(writers)

const [commit, ...selected] = process.argv.slice(2)
if (commit === undefined) throw new Error('which commit? node test/releases/write.ts COMMIT [KIND…]')
const unknown = selected.find(name => !kinds.includes(name))
if (unknown !== undefined) throw new Error(`there is no fixture ${unknown}; choose from ${kinds.join(', ')}`)
const installation = await installationOf(commit)
const source = await checkOut(commit)
// Failed steps store their stacks, which would put local paths into the fixtures.
process.env.NODE_OPTIONS = '--stack-trace-limit=0'
for (const [kind, writer] of Object.entries(writers))
  if (selected.length === 0 || selected.includes(kind)) await write(kind, data => writer(source, data))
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
      if (tries === maxTries) throw error
      console.error(`try ${tries}:`, error)
    }
  }
}
