/** The public types of `aggregate`. */
import type { Actor, IndexOf, StateOf, ValueOf } from './actors/definition.ts'
import type { FieldsOf, StoredValue } from './indexes/field-types.ts'
import type { IndexRange } from './indexes/range.ts'

/** Groups dates or Unix milliseconds by hour (`'2027-03-28T14:00+02:00'`), day (`'2027-03-28'`), ISO week (`'2027-W12'`) or month (`'2027-03'`). */
export interface Period<Field extends string = string> {
  /** A field of the index. */
  readonly field: Field
  /** The length of each group. */
  readonly unit: 'hour' | 'day' | 'week' | 'month'
  /** An IANA name such as `'Europe/Berlin'`, or `'UTC'`. */
  readonly timeZone: string
}

/** By name: a function, and the field to which it applies. It omits null, so `count` is the number of other values. */
type Choice<Field> = Record<string, { sum: Field } | { min: Field } | { max: Field } | { count: Field }>

/** The options of `aggregate`. */
export interface AggregateOptions<By = string | Period, Of = string, Named = Choice<string>> {
  /** The fields of the index to group by. Default: all entries form one group. */
  readonly by?: readonly By[] | undefined
  /** The totals of each group by their names, like `{ revenue: { sum: 'price' } }`. */
  readonly totals?: Named | undefined
  /** Fields of the index that get all of their totals, under the name of the field. */
  readonly of?: readonly Of[] | undefined
}

/** The totals of one field in a group. They omit null. */
export type Totals<Value> = {
  /** The number of values, by which to divide `sum` for the average. */
  readonly count: number
  /** In the order of the index. */
  readonly min: Value
  /** In the order of the index. */
  readonly max: Value
} & ([Value] extends [number]
  ? {
      /** Of all values. */
      readonly sum: number
    }
  : [Value] extends [bigint]
    ? {
        /** Of all values. */
        readonly sum: bigint
      }
    : unknown)

export type GroupingIn<Type extends Actor, Name extends IndexOf<Type>> =
  | FieldsOf<Type, Name>
  | Period<FieldsOf<Type, Name>>
type OrNull<Value, Result> = null extends Value ? Result | null : Result
export type TotalsIn<Type extends Actor, Name extends IndexOf<Type>> = Choice<FieldsOf<Type, Name>>
type Total<Kind, Value> = Kind extends 'count'
  ? number
  : OrNull<Value, Totals<NonNullable<Value>>[Kind & keyof Totals<NonNullable<Value>>]>

/** A group in the result of `aggregate`. Except for a count, a total is null if all values of its field in the group are. */
export type AggregateGroup<State, By, Of extends string, Named = unknown> = {
  /** The number of its entries. */
  readonly count: number
} & {
  readonly [One in By as One extends Period<infer Field> ? Field : One & string]: One extends Period<
    infer Field
  >
    ? OrNull<StoredValue<State, Field>, string>
    : StoredValue<State, One>
} & {
  readonly [Field in Of]: OrNull<StoredValue<State, Field>, Totals<NonNullable<StoredValue<State, Field>>>>
} & {
  readonly [Name in keyof Named]: Total<keyof Named[Name], StoredValue<State, Named[Name][keyof Named[Name]]>>
}

/** The signature of `aggregate`, which `app`, `db` and `tx` share. */
export type Aggregate = <
  Type extends Actor,
  Name extends IndexOf<Type>,
  const By extends GroupingIn<Type, Name> = never,
  const Of extends FieldsOf<Type, Name> = never,
  const Named extends TotalsIn<Type, Name> = Record<never, never>,
>(
  actor: Type,
  index: Name,
  value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
  options?: AggregateOptions<By, Of, Named>,
) => Promise<AggregateGroup<StateOf<Type>, By, Of, Named>[]>
