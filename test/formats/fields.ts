/** Lists the field names and string values of a type. The result contains no name of a TypeScript type. */
import { isPropertyAssignment, isStringLiteral } from 'typescript/unstable/ast/is'
import {
  type Symbol as CompilerSymbol,
  SignatureKind,
  SymbolFlags,
  type Type,
  TypeFlags,
} from 'typescript/unstable/sync'
import type { Inventory } from './inventory.ts'
import { membersOf, type Source } from './source.ts'

/** The fields that distinguish the variants of a union, by precedence. */
const discriminants = ['type', 'op', 'status', 'outcome']

export class FieldLister {
  readonly #source: Source
  readonly #inventory: Inventory
  readonly #shared: readonly (readonly [name: string, members: readonly Type[]])[]
  readonly #ancestors = new Set<Type>()

  /** Lists each of the `shared` types once. Other lines refer to them as `<name>`. */
  constructor(source: Source, inventory: Inventory, shared: ReadonlyMap<string, Type>) {
    this.#source = source
    this.#inventory = inventory
    this.#shared = Array.from(shared, ([name, type]) => [`<${name}>`, membersOf(type)])
    for (const [name, members] of this.#shared)
      for (const member of members) this.#addMember(name, '', member)
  }

  /** Adds a value of this type: the subject itself, or the field of the subject at `path`. */
  add(subject: string, type: Type, path = ''): void {
    this.addUnion(subject, membersOf(type), path)
  }

  addUnion(subject: string, union: readonly Type[], path = ''): void {
    let members = union
    for (const [name, shared] of this.#shared) {
      if (!shared.every(member => members.includes(member))) continue
      members = members.filter(member => !shared.includes(member))
      this.#inventory.add(subject, `${path}=${name}`)
    }
    for (const member of members) this.#addMember(subject, path, member)
  }

  /** The field that identifies a variant, with its values. */
  discriminantOf(type: Type): { readonly field: string; readonly values: readonly string[] } | undefined {
    const properties = this.#source.checker.getPropertiesOfType(type)
    for (const field of discriminants) {
      const property = properties.find(({ name, flags }) => name === field && !(flags & SymbolFlags.Optional))
      const values = property === undefined ? [] : this.#literalsOf(property)
      if (values.length > 0) return { field, values }
    }
    return undefined
  }

  #literalsOf(property: CompilerSymbol): string[] {
    // The compiler widens `{ type: 'hello' }` to `string` where no type is declared.
    const declaration = property.valueDeclaration?.resolve()
    if (declaration && isPropertyAssignment(declaration) && isStringLiteral(declaration.initializer))
      return [declaration.initializer.text]
    const type = this.#source.checker.getTypeOfSymbol(property)
    return (type ? membersOf(type) : []).flatMap(member => (member.isStringLiteralType() ? member.value : []))
  }

  #addMember(subject: string, path: string, type: Type): void {
    if (type.isStringLiteralType())
      this.#inventory.add(subject, `${path}=${JSON.stringify(type.value ?? '')}`)
    if (!isStructured(type) || this.#ancestors.has(type)) return
    const { checker } = this.#source
    this.#ancestors.add(type)
    if (type.isTypeReference() && checker.isTupleType(type)) {
      for (const [index, element] of checker.getTypeArguments(type).entries()) {
        this.#inventory.add(subject, `${path}[${index}]${primitiveOf(element)}`)
        this.add(subject, element, `${path}[${index}]`)
      }
    } else if (type.isTypeReference() && checker.isArrayType(type)) {
      for (const element of checker.getTypeArguments(type)) this.add(subject, element, `${path}[]`)
    } else {
      for (const { valueType } of checker.getIndexInfosOfType(type)) this.add(subject, valueType, `${path}{}`)
      this.#addObject(path === '' ? subject : `${subject} .${path}`, type)
    }
    this.#ancestors.delete(type)
  }

  #addObject(subject: string, type: Type): void {
    const { checker } = this.#source
    const tag = this.discriminantOf(type)
    const properties = checker.getPropertiesOfType(type).filter(({ name }) => name !== tag?.field)
    const types = checker.getTypeOfSymbol(properties)
    for (const variant of tag?.values.map(value => `${subject} ${tag.field}=${value}`) ?? [subject]) {
      if (tag !== undefined) this.#inventory.add(variant)
      for (const [index, { name }] of properties.entries()) {
        const field = types[index]
        if (field === undefined || field.flags & (TypeFlags.Undefined | TypeFlags.Never)) continue
        if (field.isObjectType() && checker.getSignaturesOfType(field, SignatureKind.Call).length > 0)
          continue
        this.#inventory.add(variant, name)
        this.add(variant, field, name)
      }
    }
  }
}

/** False for primitives, branded primitives and built-in classes. */
function isStructured(type: Type): boolean {
  if (type.isIntersectionType()) return type.getTypes().every(isStructured)
  return (
    type.isObjectType() &&
    !/^(Uint8Array|Buffer|Date|(Readonly)?(Map|Set))$/.test(type.getSymbol()?.name ?? '')
  )
}

/** Tuple elements have no stored names, so their types show their order. */
function primitiveOf(type: Type): string {
  const has = (member: Type, flags: TypeFlags): boolean =>
    member.isIntersectionType()
      ? member.getTypes().some(part => has(part, flags))
      : (member.flags & flags) !== 0
  if (membersOf(type).every(member => has(member, TypeFlags.String))) return '=string'
  return membersOf(type).every(member => has(member, TypeFlags.Number)) ? '=number' : ''
}
