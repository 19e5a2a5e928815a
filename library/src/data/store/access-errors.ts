/** How a client reports that its token was rejected. */
import { AccessDenied } from '@synod/cluster/client/errors.ts'

export { AccessDenied }

/** [CN5] A subscription that throws the reason of `access` when that is aborted, instead of waiting forever. */
export function whileAllowed<Update>(
  access: AbortSignal,
  signal: AbortSignal | undefined,
  subscribe: (signal: AbortSignal) => AsyncGenerator<Update, void, undefined>,
): AsyncGenerator<Update, void, undefined> {
  const updates = subscribe(AbortSignal.any(signal === undefined ? [access] : [access, signal]))
  const { next } = updates
  return Object.assign(updates, {
    async next(): Promise<IteratorResult<Update, void>> {
      const result = await next.call(updates)
      if (result.done && !signal?.aborted && access.aborted) throw new AccessDenied(access.reason.message)
      return result
    },
  })
}
