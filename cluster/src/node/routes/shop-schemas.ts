/** The parameters in the shop's paths, checked and documented here, and the schemas of the answers. */
import { maxIdLength, maxPrefixLength, maxRows } from '@synod/actors'
import { HttpProblem } from '../gateway/problem.ts'
import { boolean, integer, record, string } from './schemas.ts'

interface Whole {
  readonly type: 'integer'
  readonly minimum: number
  readonly maximum: number
}
const whole = (minimum: number, maximum: number = Number.MAX_SAFE_INTEGER): Whole => ({
  type: 'integer',
  minimum,
  maximum,
})

/** The numbers in paths, by parameter name. */
const wholes = {
  quantity: whole(1),
  price: whole(0),
  amount: whole(0),
  n: whole(0, maxRows),
  n_items: whole(1),
  n_users: whole(1),
  item_price: whole(0),
  starting_stock: whole(0),
  starting_money: whole(0),
} as const

const idPattern = new RegExp(`^[\\w.~:-]{1,${maxIdLength}}$`)
const idSchema = { type: 'string', pattern: idPattern.source }

export const shopParameters: Readonly<Record<string, object>> = {
  ...wholes,
  user_id: idSchema,
  order_id: idSchema,
  item_id: idSchema,
  prefix: { ...idSchema, maxLength: maxPrefixLength },
}

/** The values in a path, by the names that its route gives them. */
export interface PathValues {
  param(name: string): string | undefined
}

export function id(path: PathValues, name: string): string {
  const given = path.param(name) ?? ''
  if (idPattern.test(given)) return given
  throw new HttpProblem(
    `${name} ${JSON.stringify(given.slice(0, 80))}: an id has 1 to ${maxIdLength} letters, digits, or . _ ~ : -`,
  )
}

/** The beginning of all ids of a batch. Undefined if the path has none. */
export function prefix(path: PathValues): { prefix?: string } {
  if (path.param('prefix') === undefined) return {}
  const given = id(path, 'prefix')
  if (given.length <= maxPrefixLength) return { prefix: given }
  throw new HttpProblem(`prefix ${JSON.stringify(given)}: at most ${maxPrefixLength} characters`)
}

/**
 * An integer in the path, of digits only. `1e3`, `1.5`, `-1` and numbers that JavaScript cannot count exactly are
 * refused.
 */
export function amount(path: PathValues, name: keyof typeof wholes): number {
  const { minimum, maximum } = wholes[name]
  const given = path.param(name) ?? ''
  const value = /^\d{1,16}$/.test(given) ? Number(given) : Number.NaN
  if (value >= minimum && value <= maximum) return value
  throw new HttpProblem(
    `${name} ${JSON.stringify(given.slice(0, 80))}: must be an integer from ${minimum} to ${maximum}`,
  )
}

/** A sentence for people, as `text/plain`. */
export const text: object = string
export const loaded = record({ msg: string })
export const paid = record({ paid: boolean })
export const done = record({ done: boolean })
export const created = {
  order: record({ order_id: string }),
  item: record({ item_id: string }),
  user: record({ user_id: string }),
} as const
export const found = {
  order: record({
    order_id: string,
    paid: boolean,
    items: {
      type: 'array',
      items: { type: 'array', prefixItems: [string, integer], minItems: 2, maxItems: 2 },
    },
    user_id: string,
    total_cost: integer,
  }),
  item: record({ stock: integer, price: integer }),
  user: record({ user_id: string, credit: integer }),
} as const
