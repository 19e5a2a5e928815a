/** The table on Synod. With `--function-indexes`, it needs only the API of release 759e6106. */

import { createServer } from 'node:http'
import { toText } from '@synod/runtime/protocol'
import { rowKey } from '../../library/src/data/model/actors/keys.ts'
import { tag } from '../../library/src/data/model/values/tags.ts'
import type * as Synod from '../../library/src/index.ts'
import type { MemberSettings } from '../harness/members.ts'
import { timeoutMs } from '../harness/processes.ts'
import { type Copies, type Row, writeCopies } from '../size/seed.ts'
import { type Entry, emptyIssue, type Issue, issue, keyOf, type Table } from './issues.ts'

export interface SynodSettings {
  /** The URL of the entry module of `synod`. */
  readonly library: string
  readonly hasFunctionIndexes: boolean
}

const type = 'issues'

export async function openSynod(
  { library, hasFunctionIndexes }: SynodSettings,
  { port, ...member }: MemberSettings,
): Promise<Table & Pick<Synod.Joined, 'backup'>> {
  const { actor, join, range, unique } = (await import(library)) as typeof Synod
  const functions = {
    recent: (row: Issue) => [row.project, row.updatedAt] as const,
    assignee: (row: Issue) => [row.assignee, row.status] as const,
    number: unique((row: Issue) => [row.project, row.number] as const),
  }
  const fields = (): unknown => ({
    recent: ['project', 'updatedAt'],
    assignee: ['assignee', 'status'],
    number: unique(['project', 'number']),
  })
  const Issues = actor({
    type,
    state: emptyIssue,
    index: hasFunctionIndexes ? functions : (fields() as typeof functions),
  })
  const server = createServer((_, response) => response.writeHead(404).end()).listen(port, '127.0.0.1')
  // Like a client of PostgreSQL, a caller waits for an overloaded system.
  const app = await join({ ...member, server, actors: [Issues], deadlineMs: timeoutMs })
  await app.ready
  return {
    get: key => app.get(Issues, key).get(),
    async page(project, limit) {
      const found = await app.find(Issues, 'recent', range({ prefix: [project] }), { reverse: true, limit })
      return found.map(({ state }) => state)
    },
    async numbered(project, from, limit) {
      const numbers = range({ gte: [project, from], lte: [project, Number.MAX_SAFE_INTEGER] })
      return (await app.find(Issues, 'number', numbers, { limit })).map(({ state }) => state)
    },
    list: async (after, limit) =>
      (await app.list(Issues, '', { after, limit })).map(({ key, state }): Entry => [key, state]),
    update: (key, edit) => app.get(Issues, key).update(edit),
    insert(entries) {
      const [first] = entries
      if (first !== undefined && entries.length === 1) return app.get(Issues, first[0]).create(first[1])
      return app.transaction(tx => Promise.all(entries.map(([key, row]) => tx.get(Issues, key).create(row))))
    },
    backup: file => app.backup(file),
  }
}

/** Extends `template`, a backup with only the first issue, to a backup with `rows` issues. */
export function writeIssues(template: string, target: string, rows: number): Promise<void> {
  const first = rowKey(type, keyOf(0))
  const keys = Array.from({ length: rows }, (_, id) => keyOf(id))
  // In key order, as in a real backup.
  const ids = Array.from({ length: rows - 1 }, (_, at) => at + 1).sort((left, right) =>
    (keys[left] as string) < (keys[right] as string) ? -1 : 1,
  )
  const copier = ([prefix, name, stored]: Row): Copies | undefined => {
    if (!name.endsWith(first)) return undefined
    // The copies have the stored form that the measured commit has given to the first row.
    const stateOf = (row: Issue): object =>
      '$text' in stored.value ? { $text: toText(row) } : { state: tag(row) }
    const copy = (id: number): Row => [
      prefix,
      name.slice(0, -first.length) + rowKey(type, keys[id] as string),
      { ...stored, value: { ...stored.value, ...stateOf(issue(id, rows)) } },
    ]
    return { count: ids.length, row: at => copy(ids[at] as number) }
  }
  return writeCopies(template, target, ids.length, copier)
}
