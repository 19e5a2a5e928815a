/** Masks the credentials in the rows of Better Auth, so that they do not reach a browser. */
import { Failure, type FoundCluster, listIndexes } from '@synod/cli'
import { actorIn, actorKeyspace } from '@synod/cli/edge'
import { isObject } from './fields.ts'

export const redacted = '[redacted]'

/** Takes the state of an actor, and returns it without its credentials. */
export type Mask = (state: unknown) => unknown

/** The adapter names its types with this prefix, so other types cost no request. */
export function mayHaveSecrets(type: string): boolean {
  return type.startsWith('auth.')
}

/** Without a declaration, as when only clients define the type, every string but the ID is masked. */
export async function maskOf(found: FoundCluster, type: string): Promise<Mask> {
  if (!mayHaveSecrets(type)) return state => state
  const { publicFields = ['id'] } = await listIndexes(found, type).catch((error: unknown) => {
    if (error instanceof Failure) return { publicFields: undefined }
    throw error
  })
  const masked = ([field, value]: [string, unknown]): [string, unknown] => [
    field,
    typeof value === 'string' && publicFields?.includes(field) === false ? redacted : value,
  ]
  return state => (isObject(state) ? Object.fromEntries(Object.entries(state).map(masked)) : state)
}

/** Whether the values of an index may contain a credential. */
export async function isSecretIndex(found: FoundCluster, type: string, index: string): Promise<boolean> {
  if (!mayHaveSecrets(type)) return false
  const { indexes, publicFields = ['id'] } = await listIndexes(found, type)
  const fields = indexes.find(({ name }) => name === index)?.fields
  return publicFields !== null && !fields?.every(field => publicFields.includes(field))
}

/** Takes the stored value of any key, and returns it without its credentials. */
export type RowMask = (keyspace: string, key: string, row: unknown) => Promise<unknown>

/** The result asks the members once for each type. */
export function rowMasker(found: FoundCluster): RowMask {
  const masks = new Map<string, Promise<Mask>>()
  return async (keyspace, key, row) => {
    const type = keyspace === actorKeyspace ? actorIn(key)?.type : undefined
    if (type === undefined || !isObject(row) || !('state' in row)) return row
    const mask = masks.get(type) ?? maskOf(found, type)
    masks.set(type, mask)
    return { ...row, state: (await mask)(row.state) }
  }
}
