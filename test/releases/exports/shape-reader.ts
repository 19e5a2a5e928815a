/** Converts the compiler's types to shapes. */
import { type ParameterDeclaration, SyntaxKind } from 'typescript/unstable/ast'
import {
  type Checker,
  type Symbol as CompilerSymbol,
  ElementFlags,
  ModifierFlags,
  type NodeHandle,
  ObjectFlags,
  type Signature,
  SignatureKind,
  SymbolFlags,
  type TupleType,
  type Type,
  TypeFlags,
  type TypeReference,
} from 'typescript/unstable/sync'
import type { Call, ObjectShape, Primitive, Property, Shape, Tuple } from './shape.ts'

const unknown: Primitive = { kind: 'primitive', text: 'unknown' }
const methodKinds: readonly (SyntaxKind | undefined)[] = [
  SyntaxKind.MethodSignature,
  SyntaxKind.MethodDeclaration,
]

export class ShapeReader {
  readonly #checker: Checker
  readonly #shapes = new Map<number, Shape>()

  constructor(checker: Checker) {
    this.#checker = checker
  }

  /** Throws on an unresolved type, which the compiler would treat as `any`. */
  read(type: Type | undefined): Shape {
    if (type === undefined || type.isErrorType()) throw new Error('a type does not resolve')
    const known = this.#shapes.get(type.id)
    if (known !== undefined) return known
    // Registered before it is filled, because a type can refer to itself.
    const shape = {} as Shape
    this.#shapes.set(type.id, shape)
    return Object.assign(shape, this.#convert(type))
  }

  #convert(type: Type): Shape {
    if (type.flags & TypeFlags.Never) return { kind: 'union', members: [] }
    if (type.isUnionType())
      return { kind: 'union', members: type.getTypes().map(member => this.read(member)) }
    if (type.flags & (TypeFlags.InstantiableNonPrimitive | TypeFlags.Index)) {
      const constraint = this.#checker.getBaseConstraintOfType(type)
      return {
        kind: 'generic',
        isParameter: type.isTypeParameter(),
        constraint: constraint === undefined ? unknown : this.read(constraint),
      }
    }
    if (type.isIntersectionType()) return this.#branded(type.getTypes()) ?? this.#computed(type)
    if (!type.isObjectType()) return this.#primitive(type)
    if (type.isTypeReference() && type.getTarget().isTupleType()) return this.#tuple(type)
    if (type.objectFlags & ObjectFlags.Mapped) return this.#computed(type)
    const symbol = type.getSymbol()
    if (symbol === undefined || !isExternal(symbol)) return this.#object(type)
    if (isNamedType(symbol)) {
      const typeArguments = type.isTypeReference() ? this.#typeArguments(type) : []
      return { kind: 'external', name: symbol.name, typeArguments }
    }
    // A dependency's members can refer to packages that are not installed: `BetterAuthOptions` imports `bun:sqlite`.
    const alias = type.getAliasSymbol()
    if (alias === undefined || !isExternal(alias)) return this.#object(type)
    const typeArguments = type.getAliasTypeArguments().map(argument => this.read(argument))
    return { kind: 'external', name: alias.name, typeArguments }
  }

  /** A mapped type or an intersection has no members while they depend on a type parameter. */
  #computed(type: Type): Shape {
    const shape = this.#object(type)
    return shape.properties.size + shape.calls.length + shape.constructors.length > 0
      ? shape
      : { kind: 'generic', isParameter: false, constraint: unknown }
  }

  #primitive(type: Type): Primitive {
    if (type.isLiteralType()) {
      const { value } = type
      return {
        kind: 'primitive',
        text: typeof value === 'string' ? JSON.stringify(value) : String(value),
        base: typeof value,
      }
    }
    const text = this.#checker.typeToString(type)
    return type.isTemplateLiteralType()
      ? { kind: 'primitive', text, base: 'string' }
      : { kind: 'primitive', text }
  }

  #branded(parts: readonly Type[]): Primitive | undefined {
    const primitive = parts.find(part => part.flags & TypeFlags.Primitive)
    if (primitive === undefined) return undefined
    const { text, base = text } = this.#primitive(primitive)
    return { kind: 'primitive', text: `a subtype of ${text}`, base }
  }

  #typeArguments(type: TypeReference): Shape[] {
    return this.#checker.getTypeArguments(type).map(argument => this.read(argument))
  }

  #tuple(type: TypeReference): Tuple {
    const flags = (type.getTarget() as TupleType).elementFlags ?? []
    return {
      kind: 'tuple',
      elements: this.#typeArguments(type).slice(0, flags.length),
      minLength: flags.filter(flag => flag & ElementFlags.Required).length,
      hasRest: flags.some(flag => flag & ElementFlags.Variable),
    }
  }

  #object(type: Type): ObjectShape {
    const all = this.#checker
      .getPropertiesOfType(type)
      .filter(({ flags }) => !(flags & SymbolFlags.Prototype))
    const symbol = type.getSymbol()
    const isClass = symbol !== undefined && (symbol.flags & SymbolFlags.Class) !== 0
    const visible = all.filter(
      member => !isBrandOrPrivateName(member) && !(isClass && member.declarations.some(isPrivate)),
    )
    const types = visible.length === 0 ? [] : this.#checker.getTypeOfSymbol(visible)
    const properties = new Map<string, Property>()
    for (const [i, member] of visible.entries()) {
      const isInherited = (member.flags & SymbolFlags.Method) !== 0 && isExternal(member)
      properties.set(nameOf(member), {
        shape: isInherited ? unknown : this.read(types[i]),
        isOptional: (member.flags & SymbolFlags.Optional) !== 0,
      })
    }
    for (const { keyType, valueType } of this.#checker.getIndexInfosOfType(type)) {
      const name = keyType.flags & TypeFlags.NumberLike ? '[number]' : '[string]'
      properties.set(name, { shape: this.read(valueType), isOptional: true })
    }
    const hasMethods = visible.some(({ flags }) => flags & SymbolFlags.Method)
    return {
      kind: 'object',
      name: symbol !== undefined && isNamedType(symbol) ? symbol.name : type.getAliasSymbol()?.name,
      properties,
      calls: this.#calls(type, SignatureKind.Call),
      constructors: this.#calls(type, SignatureKind.Construct),
      isOpaque: visible.length < all.length,
      interfaceId: hasMethods && symbol !== undefined && isNamedType(symbol) ? symbol.id : undefined,
    }
  }

  #calls(type: Type, kind: SignatureKind): Call[] {
    return this.#checker
      .getSignaturesOfType(type, kind)
      .filter(({ declaration }) => declaration?.kind !== SyntaxKind.Constructor || !isPrivate(declaration))
      .map(signature => ({
        parameters: this.#parameters(signature),
        result: this.read(this.#checker.getReturnTypeOfSignature(signature)),
        isMethod: methodKinds.includes(signature.declaration?.kind),
      }))
  }

  #parameters(signature: Signature): Tuple {
    const symbols = signature.getParameters()
    const types = symbols.length === 0 ? [] : [...this.#checker.getTypeOfSymbol(symbols)]
    const rest = signature.hasRestParameter ? this.#rest(types.pop()) : undefined
    const required = symbols.slice(0, types.length).filter(symbol => !isOptionalParameter(symbol))
    return {
      kind: 'tuple',
      elements: [...types.map(type => this.read(type)), ...(rest?.elements ?? [])],
      minLength: required.length + (rest?.minLength ?? 0),
      hasRest: rest?.hasRest ?? false,
    }
  }

  #rest(type: Type | undefined): Tuple {
    if (type?.isTypeReference() && type.getTarget().isTupleType()) return this.#tuple(type)
    const elements = type?.isTypeReference() ? this.#typeArguments(type) : [this.read(type)]
    return { kind: 'tuple', elements, minLength: 0, hasRest: true }
  }
}

function isNamedType({ flags }: CompilerSymbol): boolean {
  return (flags & (SymbolFlags.Class | SymbolFlags.Interface)) !== 0
}

function isExternal({ declarations }: CompilerSymbol): boolean {
  return declarations.some(({ path }) => path.includes('/node_modules/'))
}

/** The compiler names a symbol key `__@iterator@12`, with a number that differs between programs. */
function nameOf({ name }: CompilerSymbol): string {
  return name.replace(/^__(@\w+)@\d+$/, '$1')
}

function isBrandOrPrivateName(member: CompilerSymbol): boolean {
  const name = nameOf(member)
  return name.endsWith('#private') || (name.startsWith('@') && !(name.slice(1) in Symbol))
}

function isPrivate(declaration: NodeHandle): boolean {
  const node = declaration.resolve() as { readonly modifierFlags?: number } | undefined
  return ((node?.modifierFlags ?? 0) & ModifierFlags.NonPublicAccessibilityModifier) !== 0
}

function isOptionalParameter({ valueDeclaration }: CompilerSymbol): boolean {
  return (valueDeclaration?.resolve() as ParameterDeclaration | undefined)?.questionToken !== undefined
}
