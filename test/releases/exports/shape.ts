/** The structure of a type as plain data, without the paths of the project's declarations. It can have cycles. */
export type Shape = Primitive | Union | Generic | External | Tuple | ObjectShape

export interface Primitive {
  readonly kind: 'primitive'
  /** For example `string`, `"done"` or `unknown`. */
  readonly text: string
  /** For a literal or a branded type: the primitive that includes it. */
  readonly base?: string
}

/** `never` is the empty union. */
export interface Union {
  readonly kind: 'union'
  readonly members: readonly Shape[]
}

/** A type parameter, or a type computed from one. The programs in usage/ instantiate these. */
export interface Generic {
  readonly kind: 'generic'
  readonly isParameter: boolean
  readonly constraint: Shape
}

/** A class, an interface or a named object type of the standard library or of a dependency. */
export interface External {
  readonly kind: 'external'
  readonly name: string
  readonly typeArguments: readonly Shape[]
}

/** A tuple or a parameter list. */
export interface Tuple {
  readonly kind: 'tuple'
  readonly elements: readonly Shape[]
  readonly minLength: number
  /** Whether the last element repeats. */
  readonly hasRest: boolean
}

export interface ObjectShape {
  readonly kind: 'object'
  /** The name of its class, interface or type alias. */
  readonly name: string | undefined
  /** Index signatures have names like `[string]`. */
  readonly properties: ReadonlyMap<string, Property>
  readonly calls: readonly Call[]
  readonly constructors: readonly Call[]
  /** It has private members or a brand, so only the library can create it. */
  readonly isOpaque: boolean
  /** Set for a named type with methods. All instantiations of a generic type have the same ID. */
  readonly interfaceId: number | undefined
}

export interface Property {
  readonly shape: Shape
  readonly isOptional: boolean
}

export interface Call {
  readonly parameters: Tuple
  readonly result: Shape
  /** The compiler checks the parameters of a method bivariantly. */
  readonly isMethod: boolean
}

/** A class has both a value and a type. */
export interface Export {
  readonly value: Shape | undefined
  readonly type: Shape | undefined
}

/** The keys consist of the module and the name: `synod actor`. */
export type Exports = ReadonlyMap<string, Export>
