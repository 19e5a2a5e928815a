/** Derives the argument types of methods from `schema.args` (AP123). A method gets the schema's output, and a caller passes its input. */
import type { SchemaType } from './schema.ts'

type ArgumentOf<Method> = Method extends (state: never, args: infer Args, context: never) => unknown
  ? Args
  : never

/** Types the parameters that have no annotation. The second member lets an annotation be narrower than its schema. */
export type MethodsFor<State, Schemas, Context> = {
  readonly [Name in keyof Schemas as string extends Name ? never : Name]?:
    | ((state: State, args: SchemaType<Schemas[Name], 'output'>, context: Context) => unknown)
    | object
}

/** Unlike `keyof`, it includes the fields that only some members of a union have. */
type FieldOf<Value> = keyof Value | (Value extends unknown ? keyof Value : never)

/** Some schemas keep undeclared fields, so only one that declares none of the method's fields is certainly wrong. */
type Contradicts<Args, Output> = [Args, Output] extends [object, object]
  ? Record<never, never> extends Args
    ? false
    : [keyof Output] extends [never]
      ? false
      : [FieldOf<Args> & FieldOf<Output>] extends [never]
        ? true
        : false
  : false

/** For a contradiction, it has an index signature, which no function has (see `MustReturnStorableData`). */
type MustMatchItsSchema<Args, Output> = {
  // biome-ignore lint/suspicious/noExplicitAny: any other type would reject generic callers.
  readonly [Key in Contradicts<Args, Output> extends true ? any : never]: unknown
}

export type CheckedMethods<On, Schemas> = {
  readonly [Name in keyof On & keyof Schemas]: MustMatchItsSchema<
    ArgumentOf<On[Name]>,
    SchemaType<Schemas[Name], 'output'>
  >
}

/** For the compiler only: attaches each schema to its method, where `Ref` finds it. */
export type WithSchemas<On, Schemas> = [keyof Schemas] extends [never]
  ? unknown
  : { readonly [Name in keyof On & keyof Schemas]: { readonly '~schema': Schemas[Name] } }

/** A further overload of a method whose schema supplies defaults or converts its input. */
export type CallWithInput<Method, Result> = Method extends { readonly '~schema': infer Schema }
  ? CallWith<SchemaType<Schema, 'input'>, SchemaType<Schema, 'output'>, Result>
  : unknown

type CallWith<Input, Output, Result> = unknown extends Input
  ? unknown
  : [Input] extends [Output]
    ? unknown
    : (...args: undefined extends Input ? [args?: Input] : [args: Input]) => Result
