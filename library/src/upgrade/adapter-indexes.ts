/** The Better Auth adapter of 0.6.0 has index functions where later ones have lists of hashed fields. Both store these IDs. */

import { createHash } from 'node:crypto'
import { hashSuffix } from '../data/model/indexes/encoding.ts'
import type { FieldPath } from '../data/model/indexes/field-values.ts'

/**
 * The `indexIds` entry of the function that has the same entries as this list, if there is one. It omits only the values with a
 * null, which are exempt from constraints, and for which neither adapter searches.
 */
export function adapterIndexId(paths: readonly FieldPath[]): string | undefined {
  if (!paths.every(path => path.length === 2 && path[1] === hashSuffix)) return undefined
  const columns = paths.map(([column]) => column)
  return `better-auth-1 ${createHash('sha256').update(columns.join('+')).digest('hex')}`
}
