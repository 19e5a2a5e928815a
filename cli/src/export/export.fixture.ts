/** Backups with known contents, and ways to read exports. */
import assert from 'node:assert/strict'
import { initialMap } from '@synod/actors'
import { type BackupFrame, backupFormat, guardFrames } from '@synod/cluster/backup/format.ts'
import { encode, type Json, nodeId } from '@synod/runtime/protocol'
import type { ExportLine, RowLine } from './ndjson.ts'

export async function toArray<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = []
  for await (const item of items) all.push(item)
  return all
}

export async function* streamOf(frames: Iterable<BackupFrame>): AsyncGenerator<BackupFrame> {
  yield* frames
}

/** Each keyspace gets its own group. */
export function* backupOf(data: Record<string, Record<string, Json>>): Generator<BackupFrame> {
  const keyspaces = Object.fromEntries(Object.keys(data).map(name => [name, { shards: 1, replicas: 1 }]))
  const map = initialMap({ nodes: [nodeId('n1')], keyspaces })
  yield { type: 'begin', format: backupFormat, id: 'a', cluster: 'shop', madeMs: 0, map }
  yield* guardFrames(3)
  for (const [keyspace, rows] of Object.entries(data)) {
    const group = `${keyspace}.0`
    yield { type: 'group', group, slot: 1, index: 1, timeMs: 0, digest: 0, cut: 1 }
    for (const [key, value] of Object.entries(rows)) {
      yield { type: 'entries', group, entries: encode([['v/', `${keyspace}/${key}`, { value, version: 1 }]]) }
    }
  }
  yield { type: 'end', groups: Object.keys(data).map(keyspace => `${keyspace}.0`) }
}

/** Throws if the export is incomplete or repeats a key. */
export function parseExport(text: string): readonly RowLine[] {
  const lines = text
    .trimEnd()
    .split('\n')
    .map((line): ExportLine => JSON.parse(line))
  const rows = lines.filter(line => line.type === 'row')
  assert.equal(lines[0]?.type, 'header')
  assert.deepEqual(lines.at(-1), { type: 'end', rows: rows.length })
  assert.equal(
    new Set(rows.map(({ keyspace, key }) => `${keyspace}/${key}`)).size,
    rows.length,
    'a key is repeated',
  )
  return rows
}

/** The backup of an application, with these rows in its keyspace. */
export function applicationBackupOf(rows: Record<string, unknown>): BackupFrame[] {
  return Array.from(backupOf({ app: rows as Record<string, Json> }), frame =>
    frame.type === 'begin' ? { ...frame, cluster: 'app' } : frame,
  )
}
