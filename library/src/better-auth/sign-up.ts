/**
 * Gives a sign-up that has lost a race the response that Better Auth would have given a moment later. Depending on its
 * options, that is a success instead of an error, so that it reveals no address.
 */
import type { APIError, GenericEndpointContext } from 'better-auth'
import type { DBTransactionAdapter } from 'better-auth/adapters'
import { TransactionConflict } from './storage.ts'

type Request = GenericEndpointContext & { readonly responseHeaders?: Headers }

const failedToCreate = { code: 'FAILED_TO_CREATE_USER', message: 'Failed to create user' } as const

/**
 * Better Auth passes no request to an adapter. All of its copies share this storage, whose accessor is in a package that
 * applications do not install themselves.
 */
function currentRequest(): Request | undefined {
  const shared = Reflect.get(globalThis, Symbol.for('better-auth:global'))
  return shared?.context?.endpointContextAsyncStorage?.getStore()
}

/** The requests whose own transaction has started. Any later one belongs to a hook, and must not run twice. */
const started = new WeakSet<Request>()

export async function resolvingSignUpRace<Result>(
  db: DBTransactionAdapter,
  transaction: () => Promise<Result>,
): Promise<Result> {
  const request = currentRequest()
  // The hooks around the endpoint have the same path, but no response headers.
  if (request?.path !== '/sign-up/email' || !request.responseHeaders || started.has(request))
    return transaction()
  started.add(request)
  try {
    return await transaction()
  } catch (error) {
    const isRejected = (error as APIError | undefined)?.body?.code === failedToCreate.code
    if (!isRejected && !(error instanceof TransactionConflict)) throw error
    // Plugins would otherwise act on a session that was never stored.
    request.responseHeaders.delete('set-cookie')
    request.context.setNewSession(null)
    const where = [{ field: 'email', value: request.body.email.toLowerCase() }]
    // The callback now ends at its check for an existing user, before any hook or write.
    if ((await db.findOne({ model: 'user', where })) !== null) return transaction()
    throw isRejected ? error : request.error('UNPROCESSABLE_ENTITY', failedToCreate)
  }
}
