/** The ID of an operation is its label and its occurrence, like `bill#2`. An explicit `id` extends the label: `bill[a]#1`. */
import { createHash } from 'node:crypto'
import { digestOf } from '../../journal/digest.ts'
import type { Operation } from './state.ts'

/** The history entry at which a cancellation reaches the function. Occurrences start at 1, so no request has this ID. */
export const cancellationId = 'cancel#0'
const maxIdLength = 48

/** Long IDs, such as URLs, are shortened with a digest, because the journal holds those of all open operations. */
export function shortId(id: string | number | undefined): string | undefined {
  if (id === undefined) return undefined
  const text = String(id)
  if (text.length <= maxIdLength && text.isWellFormed()) return text
  return `${text.slice(0, maxIdLength - 17).toWellFormed()}~${digestOf(text).slice(0, 16)}`
}

export function labelFor(name: string, id: string | undefined): string {
  return id === undefined ? name : `${name}[${id}]`
}

export function labelOf(operationId: string): string {
  return operationId.slice(0, operationId.lastIndexOf('#'))
}

/** The name that the function has given it. */
export function nameOf({ name, id }: Pick<Operation, 'name' | 'id'>): string {
  return labelOf(name).slice(0, id === undefined ? undefined : -id.length - 2)
}

export interface RunIdentity {
  readonly key: string
  /** Of its journal. */
  readonly id: string
  readonly epoch: number
}

/** What follows the parent's key in the key of a child. */
export function childSuffix({ id, epoch }: Omit<RunIdentity, 'key'>, operationId: string): string {
  const tag = createHash('sha256').update(`${id} ${epoch} ${operationId}`).digest('hex')
  return `/${operationId.replace(/[^\w.-]/g, '-').slice(-24)}.${tag.slice(0, 12)}`
}

/** In ASCII, so that it is a valid HTTP header. */
export function idempotencyKeyOf(
  type: string,
  { key, epoch }: Omit<RunIdentity, 'id'>,
  { name, generation }: Operation,
): string {
  const id = encodeURIComponent(name).replace(/%23(?=\d+$)/, '#')
  return `${type}/${encodeURI(key)}/${id}${epoch ? `@${epoch}` : ''}${generation ? `~${generation}` : ''}`
}

/** For the names of spans, which must not vary with the data. */
export function withoutInstance(text: string): string {
  return text.replace(/(\[.*\])?#\d+/s, '')
}
