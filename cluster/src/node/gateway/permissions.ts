/** The keyspace permissions that a request requires. */
import {
  anchorKey,
  isRead,
  type Operation,
  type SessionRequest,
  shopKeyspaces,
  type TokenRecord,
} from '@synod/actors'

type Permission = readonly [access: 'read' | 'write', keyspace: string]

/** Describes the first permission that the token lacks for a request to an actor of this type. */
export function missingPermission(
  token: TokenRecord,
  actorType: string,
  request: object,
): string | undefined {
  const required = shopKeyspaces.includes(actorType)
    ? shopPermissions(actorType, (request as { readonly type: string }).type)
    : sessionPermissions(request as SessionRequest)
  const missing = required.find(permission => !hasPermission(token, ...permission))
  return missing && `token ${token.name} lacks ${missing[0]} permission on keyspace ${missing[1]}`
}

export function hasPermission(token: TokenRecord, ...[access, keyspace]: Permission): boolean {
  return covers(token.write, keyspace) || (access === 'read' && covers(token.read, keyspace))
}

function covers(granted: readonly string[], keyspace: string): boolean {
  return granted.includes(keyspace) || granted.includes('*')
}

export function keyspacesOf(request: SessionRequest): readonly string[] {
  return sessionPermissions(request).map(([, keyspace]) => keyspace)
}

function sessionPermissions(request: SessionRequest): readonly Permission[] {
  switch (request.type) {
    case 'read':
      return request.keys.map(({ keyspace }) => ['read', keyspace])
    case 'scan':
      return [['read', request.keyspace]]
    case 'transact':
      return request.operations.slice(startsWithAnchor(request) ? 1 : 0).map(permissionFor)
    case 'bulk':
      return request.operations.map(permissionFor)
    // [TK4] A token can name only its own transactions.
    case 'lookup':
    case 'routes':
      return []
  }
}

/** The gateway adds this operation for an `Idempotency-Key`. Clients cannot set `fingerprint`. */
function startsWithAnchor(request: Extract<SessionRequest, { type: 'transact' }>): boolean {
  const { id, fingerprint, operations } = request
  const [first] = operations
  if (id === undefined || fingerprint === undefined || first?.op !== 'check') return false
  return first.key === anchorKey(first.keyspace, id).key
}

export function permissionFor(operation: Operation): Permission {
  // Tracking a predicate can evict those of other callers (TX45), and a hold delays their writes (TX60).
  return [isRead(operation) && operation.hold === undefined ? 'read' : 'write', operation.keyspace]
}

/** What a shop request accesses outside the keyspace of its service. */
const crossService: Readonly<Record<string, readonly Permission[]>> = {
  'orders.addItem': [['read', 'stock']],
  'orders.checkout': [
    ['write', 'stock'],
    ['write', 'payment'],
  ],
  'payment.payOrder': [['write', 'orders']],
  'payment.cancel': [['write', 'orders']],
  'payment.status': [['read', 'orders']],
}

function shopPermissions(service: string, type: string): readonly Permission[] {
  const access = type === 'find' || type === 'status' ? 'read' : 'write'
  return [[access, service], ...(crossService[`${service}.${type}`] ?? [])]
}
