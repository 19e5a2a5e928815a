/** Reads a membership of the organization plugin in a query or a transaction, where Better Auth cannot be called. */
import { getOrCreate, usageError } from '@synod/runtime/protocol'
import type { BetterAuthOptions } from 'better-auth'
import type { QueryDatabase } from '../data/model/reads.ts'
import type { Conditions } from './conditions.ts'
import type { Row } from './rows.ts'
import { search } from './search.ts'
import { hasSerialIds, type Table, tablesOf } from './tables.ts'

/** The result of `findMember`. */
export interface Membership {
  /** The ID that Better Auth's endpoints take as `memberId`. */
  readonly id: string
  /** The names of the member's roles, such as `owner`. */
  readonly roles: readonly string[]
}

const tablesByOptions = new WeakMap<BetterAuthOptions, readonly Table[]>()

/**
 * Returns a user's membership of an organization, or undefined if either the membership or the organization does not exist.
 * `db` is the first argument of a query or a mutation, or the application. A live query runs again when the result changes.
 *
 * @example
 * const member = await findMember(db, authOptions, { organizationId, userId: caller.user })
 * if (member === undefined) throw new PublicError('you are not a member of this organization')
 */
export async function findMember(
  db: Pick<QueryDatabase, 'read' | 'list' | 'find'>,
  options: BetterAuthOptions,
  { organizationId, userId }: { readonly organizationId: string; readonly userId: string },
): Promise<Membership | undefined> {
  const tables = getOrCreate(tablesByOptions, options, () => [...tablesOf(options).values()])
  const [members, organizations] = ['member', 'organization'].map(model =>
    tables.find(({ name }) => name === model),
  )
  if (members === undefined || organizations === undefined)
    throw usageError(
      'findMember needs the options of Better Auth with the organization plugin, as passed to authActors',
    )
  // A search for null would scan, and match the rows that lack the field.
  if (typeof organizationId !== 'string' || typeof userId !== 'string') return undefined
  const stored = (id: string): string | number =>
    hasSerialIds(options) && String(Number(id)) === id ? Number(id) : id
  const first = async (table: Table, where: Conditions) =>
    (await search({ db, maxScannedRows: 1_000 }, table, where, { wanted: 1 }).next()).value as Row | undefined
  const [member, organization] = await Promise.all([
    first(members, [
      { field: members.columnOf('organizationId'), value: stored(organizationId) },
      { field: members.columnOf('userId'), value: stored(userId) },
    ]),
    first(organizations, [{ field: 'id', value: stored(organizationId) }]),
  ])
  if (member === undefined || organization === undefined) return undefined
  const roles = String(member[members.columnOf('role')] ?? '').split(',')
  return { id: String(member.id), roles: roles.map(role => role.trim()).filter(role => role !== '') }
}
