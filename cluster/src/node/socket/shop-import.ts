/** The only raw writes that the shop's keyspaces accept: an operator's import of valid rows. */
import { type Operation, shopKeyspaces } from '@synod/actors'
import { z } from 'zod'
import type { Principal } from '../gateway/principal.ts'
import { forbidden } from '../gateway/problem.ts'

const amount = z.int().min(0)
/** The fields from which replicas compute goods and money. */
const order = z.object({
  items: z.array(z.tuple([z.string(), amount, amount])),
  total: amount,
  paid: z.boolean(),
  prepaid: amount.optional(),
})

export function isShopValue(keyspace: string, value: unknown): boolean {
  return (keyspace === 'orders' ? order : amount).safeParse(value).success
}

/** Throws `HttpProblem` if the operations are an import, but the caller is no operator. */
export function isShopImport(operations: readonly Operation[], principal: Principal | undefined): boolean {
  const keyspace = operations[0]?.keyspace ?? ''
  if (!shopKeyspaces.includes(keyspace)) return false
  const isImport = operations.every(
    one =>
      !shopKeyspaces.includes(one.keyspace) ||
      (one.op === 'put' &&
        one.external === true &&
        one.version !== undefined &&
        isShopValue(one.keyspace, one.value)),
  )
  if (!isImport || principal?.role === 'operator') return isImport
  throw forbidden(`keyspace ${keyspace} belongs to the shop: importing it needs the operator role`)
}
