/** The rows of the table benchmark, and the operations that each system implements. */
import { createHash } from 'node:crypto'

export type Issue = ReturnType<typeof issueWith>
export type Edit = Pick<Issue, 'priority' | 'updatedAt'>
export type Entry = readonly [key: string, issue: Issue]
type Result<Value> = Value | Promise<Value>

export interface Table {
  get(key: string): Result<Issue | undefined>
  /** The most recently updated issues of a project. */
  page(project: string, limit: number): Result<readonly Issue[]>
  /** The issues of a project from a number on, in the order of their numbers. */
  numbered(project: string, from: number, limit: number): Result<readonly Issue[]>
  /** In key order. */
  list(after: string | undefined, limit: number): Result<readonly Entry[]>
  /** Resolves to the new row. */
  update(key: string, edit: Edit): Result<Issue>
  /** In one transaction. */
  insert(entries: readonly Entry[]): Result<unknown>
}

const issuesPerProject = 300

/** Padding would favour a system that compresses its rows. */
function hash(text: string, bytes: number): string {
  return createHash('shake256', { outputLength: bytes }).update(text).digest('base64url')
}

export function keyOf(id: number): string {
  return hash(`key ${id}`, 15)
}

/** `rows`: the initial size of the table. Later inserts join the same projects. */
export function placeOf(id: number, rows: number): { project: string; number: number } {
  const projects = Math.ceil(rows / issuesPerProject)
  return { project: `p${id % projects}`, number: Math.floor(id / projects) }
}

export function emptyIssue(): Issue {
  return {
    ...{ project: '', number: 0, title: '', body: '', status: '', priority: 0, assignee: '', author: '' },
    ...{ labels: [], isArchived: false, createdAt: new Date(0), updatedAt: new Date(0) },
  }
}

/** About 700 bytes as JSON. No index has the order of the keys. */
export function issue(id: number, rows: number): Issue {
  return issueWith(id, rows, hash(`title ${id}`, 36), hash(`body ${id}`, 300), Date.UTC(2020, 0))
}

/** `firstMs`: when issue 0 was created. */
export function issueWith(id: number, rows: number, title: string, body: string, firstMs: number) {
  const createdMs = firstMs + id * 1_000
  const { project, number } = placeOf(id, rows)
  return {
    project,
    number,
    title,
    body,
    status: ['open', 'started', 'done'][id % 3] as string,
    priority: id % 5,
    assignee: `u${id % 5_003}`,
    author: `u${id % 4_001}`,
    labels: [`l${id % 7}`, `l${7 + (id % 11)}`],
    isArchived: false,
    createdAt: new Date(createdMs),
    updatedAt: new Date(createdMs),
  }
}

export function entriesOf(ids: readonly number[], rows: number): Entry[] {
  return ids.map(id => [keyOf(id), issue(id, rows)])
}
