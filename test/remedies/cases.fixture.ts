/** One case for each storage error message: how to cause it, and which of its remedies apply. */
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, relative } from 'node:path'
import type { SqliteStorage } from '@synod/runtime/host'
import { actorId } from '@synod/runtime/protocol'
import { expect, vi } from 'vitest'
import { overwrite, stateFileIn, zeroPage } from '../../library/src/hosts/join/salvage.fixture.ts'
import { writeTurnMarker } from '../../runtime/src/state-files/turn-marker.ts'
import type { remedies } from './remedies.fixture.ts'
import { memberNames, type Site } from './site.fixture.ts'

export interface Case {
  /** Parts of the message, each of which identifies a text in the sources. */
  readonly says: readonly string[]
  readonly isMember?: true
  /** Throws the message, or returns it. */
  readonly provoke: (site: Site) => unknown
  readonly remedies: readonly (keyof typeof remedies)[]
}

const Sqlite = createRequire(new URL('../../runtime/package.json', import.meta.url))('better-sqlite3')
const salvage = 'join({ restore'

const commit = (storage: SqliteStorage): void =>
  storage.commit(storage.turn() + 1, [{ actor: actorId('test', 'a'), key: 'a', value: 1 }])

function move(site: Site, path: string): void {
  const target = `${site.path('moved')}/${relative(site.data, path)}`
  mkdirSync(dirname(target), { recursive: true })
  renameSync(path, target)
}

function startAfter(damage: (site: Site) => unknown): Case['provoke'] {
  return async site => {
    await damage(site)
    await site.start()
  }
}

/** Moves the journal into the table, adds two turns, and runs the statement. */
function afterSql(sql: string): Case['provoke'] {
  return startAfter(async site => {
    await site.withStore(storage => [commit(storage), commit(storage)])
    new Sqlite(site.store).exec(sql).close()
  })
}

/** Simulates the environment: `fault` replaces the pragmas of the matching files. */
function simulate(file: RegExp, fault: (pragma: string) => unknown): void {
  const { pragma } = Sqlite.prototype
  vi.spyOn(Sqlite.prototype, 'pragma').mockImplementation(function (this: { name: string }, ...args) {
    return (file.test(this.name) ? fault(String(args[0])) : undefined) ?? pragma.apply(this, args)
  })
}

function fail(file: RegExp, code: string): void {
  simulate(file, () => {
    throw code.startsWith('SQLITE')
      ? new Sqlite.SqliteError('simulated', code)
      : Object.assign(new Error('simulated'), { code, syscall: 'open' })
  })
}

function whileInUse(damage: (site: Site) => void): Case['provoke'] {
  return site =>
    site.withStore(storage => {
      commit(storage)
      damage(site)
      commit(storage)
    })
}

function writeStateFile(storage: SqliteStorage): void {
  storage.files(actorId('learner', 'app.0')).open('1').writeSync({ keys: [], values: [], commit: true })
}

const corruptStore: readonly Case[] = Object.entries({
  ' is corrupt (': "UPDATE rows SET crc = crc + 1 WHERE key = 'file'",
  'is missing from the journal': "INSERT INTO journal VALUES (1000000, x'00', 0)",
  'is corrupt in the journal':
    "REPLACE INTO journal SELECT value + 1, x'00', 0 FROM meta WHERE name = 'turn'",
  'cannot be found by its name': "UPDATE rows SET key = CAST(key AS BLOB) WHERE key = 'file'",
  'not all from the same time': "DELETE FROM rows WHERE key = 'file'",
  "the node's own ": "UPDATE meta SET crc = 0 WHERE name = 'identity'",
  'this program reads version': 'PRAGMA user_version = 99',
  '. If it is corrupt: ': 'ALTER TABLE journal RENAME TO kournal',
}).map(([text, sql]) => ({ says: [text], provoke: afterSql(sql), remedies: [salvage] }))

const environment: readonly Case[] = (
  [
    ['free some space and start the node again', /node\.db$/, 'SQLITE_FULL', 'free some space'],
    ['it cannot be written', /node\.db$/, 'SQLITE_READONLY', 'check '],
    ['it cannot be locked', /node\.db$/, 'SQLITE_IOERR_LOCK', 'check '],
    ['it cannot be opened', /node\.db$/, 'SQLITE_CANTOPEN', 'check '],
    ['check the disk, the permissions', /node\.db$/, 'EACCES', 'start again'],
    ["check the disk, the file's permissions", /app\.0/, 'SQLITE_IOERR', 'start again'],
  ] as const
).map(([text, file, code, remedy]) => ({
  says: [text],
  // The simulated error does not reach a node's commit thread, so this opens the same store in this thread.
  provoke: file.test('node.db')
    ? (site: Site) => {
        fail(file, code)
        return site.withStore(() => {})
      }
    : startAfter(() => fail(file, code)),
  remedies: [remedy],
}))

const atStart: readonly Case[] = [
  {
    says: ['corrupt ('],
    provoke: startAfter(site => zeroPage(site.store, 1)),
    remedies: [salvage],
  },
  {
    says: ["the node's own "],
    async provoke(site) {
      await site.startCluster('synod start --data used')
      overwrite(site.path('used/n1/node.db'), 'amnesiac')
      await site.startCluster('synod start --data used')
    },
    remedies: ['synod start --restore'],
  },
  {
    says: ["not a node's store"],
    provoke: startAfter(site => zeroPage(site.store, 0)),
    remedies: [salvage, 'choose another data folder'],
  },
  {
    says: ['is missing or empty, but'],
    provoke: startAfter(site => move(site, site.store)),
    remedies: [salvage, 'put node.db back'],
  },
  {
    says: ['was deleted or truncated, and'],
    provoke: startAfter(site => [site.store, `${site.data}/state`].map(path => move(site, path))),
    remedies: ['put node.db back', 'restore a backup'],
  },
  {
    says: [' is older than '],
    provoke: startAfter(async site => {
      const older = readFileSync(site.store)
      await site.withStore(storage => {
        for (let turns = 0; turns < 3; turns++) commit(storage)
        writeTurnMarker(site.data, storage.turn())
      })
      cpSync(stateFileIn(site.data), `${site.data}/state/app.0.9.db`)
      move(site, site.store)
      writeFileSync(site.store, older)
    }),
    remedies: [salvage, 'put the current node.db back', 'move these state files away'],
  },
  {
    says: ['no other replica to rebuild'],
    provoke: startAfter(site => move(site, stateFileIn(site.data))),
    remedies: ['Put the file back', 'into a new data folder'],
  },
  {
    says: ['no other replica to rebuild'],
    provoke: startAfter(site => overwrite(stateFileIn(site.data), 'tally')),
    remedies: [salvage],
  },
  {
    says: ['no other node has the changes'],
    async provoke(site) {
      await expect(whileInUse(() => truncateSync(`${site.store}-wal`))(site)).rejects.toThrow()
      await site.launch()
      return site.logged('no other node has the changes')
    },
    remedies: ['to continue without them', 'into a new data folder'],
  },
  {
    says: ['so acknowledged writes are lost'],
    provoke: startAfter(async site => {
      await expect(whileInUse(() => truncateSync(`${site.store}-wal`))(site)).rejects.toThrow()
      cpSync(stateFileIn(site.data), `${site.data}/state/app.0.9.db`)
      writeTurnMarker(site.data, 1_000_000)
    }),
    remedies: [salvage],
  },
  {
    says: ['in its write-ahead log cannot be copied'],
    async provoke(site) {
      await site.withStore(() => cpSync(site.data, site.path('crashed'), { recursive: true }))
      cpSync(site.path('crashed'), site.data, { recursive: true })
      mkdirSync(`${site.store}-wal.copy`)
      await site.start().finally(() => rmSync(`${site.store}-wal.copy`, { recursive: true }))
    },
    remedies: ['free some space', 'copy the folder to another disk'],
  },
  {
    says: ['in use by another process', '(while opening it; SQLITE_BUSY)'],
    provoke: site => site.withStore(() => site.shell('synod backup --from data a.synod')),
    remedies: ['stop that one first'],
  },
]

function writeFailing(code: string): Case['provoke'] {
  return site => {
    fail(/app\.0/, code)
    return site.withStore(writeStateFile)
  }
}

const running: readonly Case[] = [
  {
    says: ['free some space (while'],
    provoke: whileInUse(() => {
      const statement = Object.getPrototypeOf(new Sqlite().prepare('SELECT 1'))
      const { run } = statement
      vi.spyOn(statement, 'run').mockImplementation(function (this: { source: string }, ...args) {
        if (this.source.includes('INTO journal')) throw new Sqlite.SqliteError('simulated', 'SQLITE_FULL')
        return run.apply(this, args)
      })
    }),
    remedies: ['free some space'],
  },
  { says: ['too many files are open'], provoke: writeFailing('EMFILE'), remedies: ['raise the limit'] },
  {
    says: ['the disk is full; free some space ('],
    provoke: writeFailing('SQLITE_FULL'),
    remedies: ['free some space'],
  },
  {
    says: ['was deleted, moved or replaced', 'keep other programs out'],
    provoke: whileInUse(site => rmSync(`${site.store}-wal`)),
    remedies: ['start again'],
  },
  {
    says: ['its commits were saved: rename'],
    provoke: whileInUse(site => {
      rmSync(site.store)
      writeFileSync(site.store, 'another file')
    }),
    remedies: ['rename'],
  },
  {
    says: ['so was the rest of the data folder'],
    provoke: whileInUse(site => renameSync(site.data, site.path('moved'))),
    remedies: ['put it back', 'restore a backup'],
  },
  {
    says: ['an earlier write failed'],
    provoke: site =>
      site.withStore(storage => {
        rmSync(`${site.store}-wal`)
        expect(() => commit(storage)).toThrow()
        commit(storage)
      }),
    remedies: ['restart the node'],
  },
  {
    says: ['-wal was deleted while in use'],
    provoke: site =>
      site.withStore(storage => {
        writeStateFile(storage)
        rmSync(`${stateFileIn(site.data)}-wal`)
        writeStateFile(storage)
      }),
    remedies: ['start again'],
  },
  {
    says: ['SQLite rejected'],
    provoke(site) {
      simulate(/app\.0/, pragma => (pragma === 'journal_mode' ? 'delete' : undefined))
      return site.withStore(writeStateFile)
    },
    remedies: ['use a local file system'],
  },
]

const members: readonly Case[] = [
  {
    says: ['corrupt ('],
    provoke(site) {
      zeroPage(site.store, 1)
      return site.launch('n1')
    },
    remedies: ['move the data folder aside'],
  },
  {
    says: ['state files were set aside'],
    async provoke(site) {
      rmSync(site.store)
      await site.startMembers()
      return site.logged('state files were set aside')
    },
    remedies: ['delete them once'],
  },
  {
    says: ['no peer with data has responded'],
    async provoke(site) {
      rmSync(site.store)
      await site.launch('n1')
      return site.logged('no peer with data has responded')
    },
    remedies: ['start one', salvage],
  },
  {
    says: ['folders is reached'],
    provoke(site) {
      rmSync(site.store)
      for (let number = 1; number <= 10; number++) mkdirSync(`${site.data}/state.orphaned-${number}`)
      return site.launch('n1')
    },
    remedies: ['move or delete those'],
  },
  {
    says: ['no reachable member has the state'],
    async provoke(site) {
      cpSync(`${site.data}/state`, site.path('moved/state'), {
        recursive: true,
        filter: path => !path.includes('directory'),
      })
      for (const name of memberNames) overwrite(stateFileIn(site.path(name)), 'tally')
      await Promise.all(memberNames.map(name => site.launch(name)))
      return site.logged('no reachable member has the state')
    },
    remedies: ['put the file back and restart', salvage],
  },
]

function backupAfter(damage: (site: Site) => void): Case['provoke'] {
  return site => {
    damage(site)
    return site.shell('synod backup --from data a.synod')
  }
}

function drain({ data }: Site, readReplica: boolean): void {
  const map = JSON.parse(readFileSync(`${data}/map.json`, 'utf8').replaceAll('"n1"', '"n2"'))
  writeFileSync(
    `${data}/map.json`,
    JSON.stringify({ ...map, present: undefined, nodes: { n1: { readReplica } } }),
  )
}

async function restoreOverData(site: Site, isDamaged = false): Promise<void> {
  await site.startCluster('synod start --data used')
  if (isDamaged) overwrite(site.path('used/n1/node.db'), 'amnesiac')
  await site.shell('rm own.synod && synod backup --from used/n1 own.synod')
  await site.startCluster(`synod start --restore own.synod --data used${isDamaged ? ' --fresh' : ''}`)
}

const tools: readonly Case[] = [
  {
    says: ['has no intact data'],
    provoke: backupAfter(site => {
      rmSync(stateFileIn(site.data))
      truncateSync(site.store)
    }),
    remedies: ['use the data folder of', 'into a new data folder'],
  },
  {
    says: ['hosts no replicas'],
    provoke: backupAfter(site => drain(site, false)),
    remedies: ['use the data folder of'],
  },
  {
    says: ['is a read replica'],
    provoke: backupAfter(site => drain(site, true)),
    remedies: ['use the data folder of'],
  },
  {
    says: ['is not the data folder of one node'],
    provoke: site => site.shell('synod backup --from . a.synod'),
    remedies: ['such as .synod/n1'],
  },
  {
    says: ['is missing; start the node once with the configuration'],
    provoke: backupAfter(site => rmSync(`${site.data}/map.json`)),
    remedies: ['start the node once with'],
  },
  {
    says: ['for temporary files'],
    provoke: site => site.shell('TMPDIR=own.synod/absent synod export own.synod --output rows.ndjson'),
    remedies: ['set TMPDIR'],
  },
  {
    says: ['nothing was restored'],
    provoke(site) {
      fail(/restoring/, 'SQLITE_FULL')
      return site.start({ data: site.path('new'), restore: site.path('own.synod') })
    },
    remedies: ['each node needs'],
  },
  {
    says: ['already contains data'],
    provoke: restoreOverData,
    remedies: ['an empty folder with --data', 'add --fresh'],
  },
  {
    says: ['could delete the last replicas'],
    provoke: site => restoreOverData(site, true),
    remedies: ['an empty folder with --data'],
  },
]

export const cases: readonly Case[] = [
  ...corruptStore,
  ...environment,
  ...atStart,
  ...running,
  ...members.map((one): Case => ({ ...one, isMember: true })),
  ...tools,
]

/** Messages without a case, by reason. */
export const exemptions: Readonly<Record<string, readonly string[]>> = {
  'a misuse of the storage API': [
    'the state file was opened read-only',
    // With and without a commit thread.
    'the store is closed',
    'the store is closed',
    'the store was opened read-only',
    // Salvage catches this error, and converts a copy.
    'start its node once to upgrade it',
    'there is no store here',
    ' are allowed',
  ],
  'names only the cause': ['has never joined', 'the data folder cannot be created', 'SQLite did not accept'],
  'concerns the configuration or the build': [
    'would share the groups of',
    'configure the same replication',
    'has other keyspaces',
    'mark it as external',
  ],
  'needs an overwrite between two reads of one command (DF12)': ['changed while it was read'],
  'needs a bucket; processes/bucket-head.test.ts executes it': [
    'during the restore; nothing was changed: start again',
  ],
  'needs a drill; restore-drill.test.ts executes it': ['has data that no drill has restored'],
  'needs a prefix to be emptied between two requests of one start': ['no longer has a backup'],
  'needs a worker thread to crash': ['the thread that flushes files is not running'],
  'the node continues': ['the write-ahead log was repaired'],
  'the first step of the case "no other node has the changes"': ['was truncated or overwritten'],
  'a restart, as after any crash': ['the storage thread failed'],
}
