/** Derives the argument types of methods from `schema.args` (AP123). A method gets the schema's output, and a caller passes its input. */
import type { SchemaType } from './schema.ts'

type AnyFunction = (...input: never) => unknown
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

/** The annotation of a method stays its whole contract, unless the schema supplies defaults or converts its input. */
type WithInput<Method, Input, Output> = unknown extends Input
  ? Method
  : [Input] extends [Output]
    ? Method
    : Method extends (state: infer State, args: infer Args, context: infer Context) => infer Result
      ? (state: State, args: Args | Input, context: Context) => Result
      : Method

/** The methods as their callers see them. After `On &`, each is the last overload, which `Ref` uses. */
export type CallableMethods<On extends Readonly<Record<string, AnyFunction>>, Schemas> = [
  keyof Schemas,
] extends [never]
  ? On
  : {
      readonly [Name in keyof On]: Name extends keyof Schemas
        ? WithInput<On[Name], SchemaType<Schemas[Name], 'input'>, SchemaType<Schemas[Name], 'output'>>
        : On[Name]
    }
