/** Damage to the files of a single process: it repairs them, or `backup --from` saves the rest and names the loss. */
import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { saga } from '@synod/library'
import { beforeAll, beforeEach, expect, test } from 'vitest'
import { readBackup, writeBackup } from '../../cluster/src/backup/file.ts'
import { salvaged } from '../../cluster/src/backup/salvage/salvage.ts'
import { Chat, readAll } from '../../library/src/data/collections/chat.fixture.ts'
import { applicationModel } from '../../library/src/data/model/salvage.ts'
import {
  createData,
  Doc,
  ids,
  messages,
  missingIds,
  overwrite,
  stateFileIn,
  textFor,
  withApp,
  zeroPage,
} from '../../library/src/hosts/join/salvage.fixture.ts'
import { cli, until } from './cluster.fixture.ts'

let [root, folder, data, file] = ['', '', '', '']

/** In another process, because closing the file here would release SQLite's locks. */
const hasText = (data: string, text: string): boolean =>
  ['', '-wal'].some(suffix => spawnSync('grep', ['-q', text, stateFileIn(data) + suffix]).status === 0)

beforeAll(async () => {
  root = mkdtempSync(`${tmpdir()}/synod-salvage-`)
  await createData(root, async app => {
    await missingIds(app)
    await app.get(Doc, 'a').set('checkpointed')
    await until('a checkpoint', () => hasText(`${root}/data`, 'checkpointed'))
    for (const text of ['first', 'last']) await app.get(Doc, 'a').set(text)
  })
  return () => rmSync(root, { recursive: true })
})

function reset(): void {
  folder = mkdtempSync(`${root}/case-`)
  data = `${folder}/data`
  file = `${folder}/salvaged.synod`
  cpSync(`${root}/data`, data, { recursive: true })
}
beforeEach(reset)

async function salvage(): Promise<string> {
  const { pieces, damage = [] } = salvaged(data, applicationModel)
  await writeBackup(file, pieces)
  return damage.join('\n')
}

const restored = () => ({ data: `${folder}/restored`, restore: file })

/** The documents in the ranges of a report. Counters sort before all documents. */
function reportedIds(damage: string): string[] {
  const ranges = [...damage.matchAll(/lost the keys (?:from (.*?))?(?: and )?(?:before (.*))?$/gm)]
  const idIn = (name: string): string => /^docs "(d\/\d+)"$/.exec(name)?.[1] ?? ''
  return ids.filter(id => ranges.some(([, from = '', to]) => idIn(from) <= id && (!to || id < idIn(to))))
}

const repairable: Record<string, (path: string) => void> = {
  'all index entries': path => overwrite(path, 'indexed <d/'),
  'a page of index entries': path => zeroPage(path, readFileSync(path).indexOf('indexed <d/40>') >> 12),
  'one bit of a row': path => overwrite(path, '<d/40>..', '<d/40>./'),
  'the header and the schema': path => zeroPage(path, 0),
  'the head row': path => zeroPage(path, 2),
  'an interior page': path => zeroPage(path, 3),
  "SQLite's index": path => zeroPage(path, 4),
}

test.each(Object.entries(repairable))('[RP70] the application survives damage to %s', async (_, damage) => {
  damage(stateFileIn(data))
  expect(await salvage()).toBe('')
  for (const _ of [1, 2]) {
    await withApp({ data }, async app => {
      expect(await missingIds(app)).toEqual([])
      expect(await app.get(Doc, 'a').text()).toBe('last')
    })
  }
  expect(readFileSync(`${data}/node.log`, 'utf8').match(/was repaired/g)).toHaveLength(1)
})

test('[BU70, BU71] whichever page is zeroed or cut off, exactly the reported documents are missing', async () => {
  const truncate = (path: string, page: number): void => truncateSync(path, Math.max(page, 10) * 4_096)
  let losses = 0
  for (let page = statSync(stateFileIn(data)).size / 4_096 - 1; page >= 0; page--) {
    for (const apply of [zeroPage, truncate]) {
      reset()
      apply(stateFileIn(data), page)
      const damage = await salvage()
      const rows = (await readBackup(file)).groups.get('app.0')?.store.table('v')
      const missing = ids.filter(
        id => !JSON.stringify(rows?.get(`app/d/docs${id.slice(1)}`))?.includes(textFor(id)),
      )
      expect(missing, damage).toEqual(reportedIds(damage))
      if (damage === '') expect(JSON.stringify(rows?.get('app/a/docs'))).toContain('last')
      losses += missing.length
    }
  }
  expect(losses).toBeGreaterThan(ids.length)
})

test('[BU72, BU73] the loss is reported at every step, and the restored application works', async () => {
  const Edit = saga({
    type: 'edits',
    steps: { set: { change: tx => tx.get(Doc, 'd/40').set(textFor('d/40')) } },
  })
  await withApp({ data, runs: [Edit] }, async app => {
    await app.run(Edit, 'z')
    await app.get(Doc, 'a').set('after the saga')
    await expect.poll(() => hasText(data, 'after the saga')).toBe(true)
  })
  for (const text of ['<d/40>..', 'message 20 ', 'docs#views/40', 'dv/app/z/edits'])
    overwrite(stateFileIn(data), text)
  const lost = /lost the keys from chats "c" \(entry \d+ of log\).*lost the keys from docs "d\//s
  expect((await cli('backup', '--from', data, file)).stdout).toMatch(lost)
  const verified = await cli('verify', file)
  expect([verified.code, verified.stdout + verified.stderr]).toEqual([1, expect.stringMatching(lost)])
  await withApp({ ...restored(), runs: [Edit] }, async app => {
    expect(await missingIds(app)).toContain('d/40')
    await app.run(Edit, 'z')
    expect(await missingIds(app)).not.toContain('d/40')
    await app.get(Chat, 'c').post('new')
    const entries = await readAll(app, 'c', { limit: 3 })
    expect(entries).toEqual([...messages.filter(message => entries.includes(message)), 'new'])
    expect([0, 20, 27].map(at => entries.includes(messages[at]))).toEqual([true, false, true])
  })
  expect(readFileSync(`${folder}/restored/node.log`, 'utf8')).toContain('lost the keys')
})

test('[BU74] a lost header row costs nothing', async () => {
  overwrite(stateFileIn(data), 'tally')
  await expect(withApp({ data }, missingIds)).rejects.toThrow('not limited to indexes')
  expect(await salvage()).toBe('')
  expect(await withApp(restored(), app => app.get(Doc, 'a').text())).toBe('last')
})

test('[BU74] a damaged node.db still contributes its intact log entries', async () => {
  overwrite(`${data}/node.db`, 'amnesiac')
  expect(await salvage()).toMatch(/^node\.db was damaged.*$/)
  expect(await withApp(restored(), app => app.get(Doc, 'a').text())).toBe('last')
})

test('[BU70] the log is saved if the state file is gone', async () => {
  await withApp({ data }, app => app.get(Doc, 'new').set('only in the log'))
  rmSync(`${data}/state`, { recursive: true })
  expect(await salvage()).toContain('lost')
  expect(await withApp(restored(), app => app.get(Doc, 'new').text())).toBe('only in the log')
})

test('[RP72] a state file from an earlier checkpoint is completed from the log', async () => {
  const earlier = readFileSync(stateFileIn(data))
  await withApp({ data }, async app => {
    for (const text of ['checkpoint one', 'checkpoint two']) {
      await app.get(Doc, 'b').set(text)
      await until('a checkpoint', () => hasText(data, text))
    }
  })
  writeFileSync(stateFileIn(data), earlier)
  expect(await withApp({ data }, app => app.get(Doc, 'b').text())).toBe('checkpoint two')
  expect(await withApp({ data }, missingIds)).toEqual([])
})
