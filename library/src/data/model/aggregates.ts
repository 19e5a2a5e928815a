/** The public types of `aggregate`. */
import type { Actor, IndexOf, StateOf, ValueOf } from './actors/definition.ts'
import type { FieldsOf, StoredValue } from './indexes/field-types.ts'
import type { IndexRange } from './indexes/range.ts'

/** Groups a field of dates, or of Unix milliseconds, by calendar day (`'2027-03-28'`) or month (`'2027-03'`). */
export interface Period<Field extends string = string> {
  /** A field of the index. */
  readonly field: Field
  /** The length of each group. */
  readonly unit: 'day' | 'month'
  /** An IANA name such as `'Europe/Berlin'`, or `'UTC'`. */
  readonly timeZone: string
}

/** The options of `aggregate`. */
export interface AggregateOptions<By = string | Period, Of = string> {
  /** The fields of the index to group by. Default: all entries form one group. */
  readonly by?: readonly By[] | undefined
  /** The fields of the index to add up. */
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

/** A group in the result of `aggregate`. The totals of a field are null if all its values in the group are. */
export type AggregateGroup<State, By, Of extends string> = {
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
}

/** The signature of `aggregate`, which `app`, `db` and `tx` share. */
export type Aggregate = <
  Type extends Actor,
  Name extends IndexOf<Type>,
  const By extends GroupingIn<Type, Name> = never,
  const Of extends FieldsOf<Type, Name> = never,
>(
  actor: Type,
  index: Name,
  value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
  options?: AggregateOptions<By, Of>,
) => Promise<AggregateGroup<StateOf<Type>, By, Of>[]>
