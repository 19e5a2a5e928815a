/** How the client library interprets outcomes. */
import type { Outcome } from '@synod/actors'
import { expect, test } from 'vitest'
import { Client, DefiniteError, IndefiniteError, Unavailable } from './index.ts'
import { results } from './responses.ts'

/** A client whose only node answers every transaction with this outcome. */
function clientTold(outcome: Outcome): Client {
  const connection = {
    call: (_request: unknown, _sent: unknown, done: (answer: unknown) => void) =>
      done({ type: 'transacted', id: { session: 's', sequence: 1 }, outcome }),
  }
  return new Client(
    {
      groupOf: () => undefined,
      toGroup: () => connection,
      anywhere: connection,
      close: () => undefined,
    } as never,
    1_000,
  )
}

test('cas is false only if the value differs', async () => {
  const refused = (reason: 'checkFailed' | 'invalid') =>
    clientTold({ status: 'refused', reason, operation: 0, detail: 'd' }).cas('kv', 'a', 1, 2)
  expect(await refused('checkFailed')).toBe(false)
  await expect(refused('invalid')).rejects.toBeInstanceOf(DefiniteError)
})

const trace = 'c26015ee'.repeat(4)
test.each([
  ['unavailable', Unavailable],
  ['unknown', IndefiniteError],
] as const)('[CL15] an error that is %s ends with the command that shows what happened', (status, kind) => {
  const outcome = { status, detail: 'no majority' }
  const answer = { type: 'transacted', id: { session: 's', sequence: 1 }, outcome, trace } as const
  const errorOf = (more: object) => {
    try {
      results({ ...answer, ...more })
    } catch (error) {
      expect(error).toBeInstanceOf(kind)
      return (error as Error).message
    }
    return undefined
  }
  const url = 'http://127.0.0.1:8001'
  expect(errorOf({ url })).toMatch(new RegExp(`no majority. To see why: .* trace ${trace} --url ${url}$`))
  const page = errorOf({ url, statusPage: 'http://127.0.0.1:8000/' })
  expect(page).toContain(`To see why: http://127.0.0.1:8000/traces/${trace} or `)
})

test('an answer that is no longer kept is indefinite', async () => {
  const put = clientTold({ status: 'expired', detail: 'd' }).put('kv', 'a', 1)
  await expect(put).rejects.toBeInstanceOf(IndefiniteError)
})
