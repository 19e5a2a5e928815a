/** Operations from outside: checks their form and size, with errors that name the field. */
import { type Operation, shopKeyspaces, transactionLimits } from '@synod/actors'
import { flawOf, isPlainJson, withoutUndefined } from '@synod/runtime/protocol'
import { z } from 'zod'
import { parse, unknownName } from './parse.ts'
import { forbidden, HttpProblem } from './problem.ts'

const name = z
  .string()
  .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'must be 1 to 63 letters, digits, ".", "_" or "-"')
const text = z.string().refine(given => given.isWellFormed(), 'holds half of a surrogate pair')
export const keySchema = text.min(1, 'must not be empty').max(512, 'must be at most 512 characters')
export const prefixSchema = text.max(512)
const key = keySchema
const integer = z.int({
  // A missing integer gets the same message as every other missing field.
  error: ({ input }) => (input === undefined ? undefined : 'must be an integer between −(2^53−1) and 2^53−1'),
})
// This check comes first, because zod's check for JSON recurses once per level, without a limit.
const jsonWithin = (levels?: number) =>
  z
    .unknown()
    .superRefine((input, context) => {
      // A missing value gets the same message as every other missing field.
      const flaw = input === undefined ? undefined : flawOf(input, 'json', levels)
      if (flaw !== undefined) context.addIssue({ code: 'custom', message: flaw.why, path: flaw.path })
    })
    .transform(input => (isPlainJson(input, levels) ? input : withoutUndefined(input)))
    .pipe(z.json())
const valueWithin = (levels?: number) =>
  jsonWithin(levels).refine(input => input !== null, 'must not be null: delete the key instead')
const json = jsonWithin()
const value = valueWithin()
const on = { keyspace: name, key }
const external = z.boolean().optional()
const version = z.int().min(0).optional()
const conditions = ['equals', 'exists', 'atLeast', 'version'] as const

const check = z
  .strictObject({
    op: z.literal('check'),
    ...on,
    equals: json.optional(),
    exists: z.boolean().optional(),
    atLeast: integer.optional(),
    version,
  })
  .refine(
    operation => conditions.filter(condition => operation[condition] !== undefined).length === 1,
    `must have exactly one of ${conditions.join(', ')}`,
  )

const operationKinds = [
  z.strictObject({ op: z.literal('get'), ...on }),
  z.strictObject({
    op: z.literal('scan'),
    ...on,
    prefix: prefixSchema,
    limit: z.int().min(1).max(1_000).optional(),
  }),
  z.strictObject({ op: z.literal('put'), ...on, value, version, external }),
  z.strictObject({ op: z.literal('delete'), ...on, version, external }),
  z.strictObject({
    op: z.literal('add'),
    ...on,
    amount: integer,
    min: integer.optional(),
    max: integer.optional(),
    initial: integer.optional(),
    external,
  }),
  z.strictObject({ op: z.literal('append'), ...on, value, external }),
  check,
] as const
const operationNames = operationKinds.map(kind => kind.shape.op.value)

const operationSchema = z.discriminatedUnion('op', operationKinds, {
  error: ({ code, input }) => (code === 'invalid_union' ? unknownOperation(input) : undefined),
})

function unknownOperation(input: unknown): string {
  const { op } = input as { readonly op?: unknown }
  return unknownName('operation', op, operationNames)
}

export const maxOperations = 1_000
export const operationsSchema = z
  .array(operationSchema)
  .min(1, 'needs at least one operation')
  .max(maxOperations)

/** The rows of an application's actors may have keys of any length that the store accepts. */
export const rowKeySchema = text.max(transactionLimits.keyLength)
/** The 64 levels of a state or an entry, and those of the row around it. */
export const rowLevels = 72
const hash = z.int().min(0)
const typeName = text.max(256).regex(/^[^/]+$/)
const predicate = z.strictObject({ type: typeName, index: hash, value: hash }).optional()
/** A truncated bound has a low surrogate and a terminator at most, beyond the limit. */
const label = text.max(transactionLimits.labelLength + 2)
const indexLabels = z
  .array(z.union([hash, label]))
  .max(transactionLimits.labelsLength / 8)
  .optional()
const ranges = z
  .array(z.strictObject({ type: typeName, index: hash, from: label, to: label.optional(), position: hash }))
  .max(transactionLimits.ranges)
  .optional()
const hold = z
  .strictObject({ holder: text.max(256), ms: z.number().min(0), triedMs: z.number().min(0) })
  .optional()
const rowFields: Partial<Record<Operation['op'], z.ZodRawShape>> = {
  get: { predicate },
  check: { predicate, ranges },
  put: {
    value: valueWithin(rowLevels),
    unlessExists: rowKeySchema.optional(),
    indexLabels,
    labels: z
      .array(hash)
      .max(2 * transactionLimits.labels)
      .optional(),
  },
  delete: { erases: hash.optional(), maxVersion: z.int().min(0).optional(), indexLabels },
  add: { yields: z.literal(true).optional() },
}
const rowOperationKinds = operationKinds.map(kind =>
  (kind as z.ZodObject).safeExtend({
    key: rowKeySchema.min(1),
    hold,
    ...rowFields[kind.shape.op.value],
  }),
)
export const rowOperationsSchema = z
  .array(z.discriminatedUnion('op', rowOperationKinds as unknown as [z.ZodObject, ...z.ZodObject[]]))
  .min(1)
  .max(maxOperations)

const transactionSchema = z.strictObject({ operations: operationsSchema })

export const transactionJsonSchema: object = z.toJSONSchema(transactionSchema, {
  io: 'input',
  unrepresentable: 'any',
})

/** The body of `POST /tx`: `{"operations": […]}`. */
export function parseTransaction(input: unknown): readonly Operation[] {
  if (typeof input !== 'object' || input === null || Array.isArray(input)) {
    throw new HttpProblem('the body is not an object: send {"operations": [...]}')
  }
  // Zod omits absent optional members, which exactOptionalPropertyTypes cannot see.
  const operations = parse(transactionSchema, input).operations as readonly Operation[]
  // Deleting a key that must not exist changes nothing. It makes a read use the log (TX50).
  rejectShopWrites(operations.filter(operation => operation.op !== 'delete' || operation.version !== 0))
  return operations
}

/** Throws `HttpProblem` for raw writes to the shop's keyspaces: only its services keep its totals consistent. */
export function rejectShopWrites(operations: readonly { op: string; keyspace: string }[]): void {
  const write = operations.find(
    ({ op, keyspace }) => shopKeyspaces.includes(keyspace) && op !== 'get' && op !== 'scan' && op !== 'check',
  )
  if (write === undefined) return
  const { keyspace } = write
  throw forbidden(`keyspace ${keyspace} belongs to the shop: write to it through the routes of /${keyspace}`)
}

export function parseName(what: string, text: string): string {
  const parsed = name.safeParse(text)
  if (!parsed.success)
    throw new HttpProblem(`${what} ${JSON.stringify(text)}: ${parsed.error.issues[0]?.message}`)
  return text
}

export function parseKey(text: string): string {
  const parsed = key.safeParse(text)
  if (!parsed.success) throw new HttpProblem(`key: ${parsed.error.issues[0]?.message}`)
  return text
}
