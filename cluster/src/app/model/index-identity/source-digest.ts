/** Inspects the source of a function and what it captures: to identify one without a normal form (OQ16), or to list its names (SC1). */
import type { AnyNode } from 'acorn'
import { type AnyFunction, capturedScopes } from './captured.ts'
import {
  describeConstant,
  digest,
  isPrimitive,
  kindOf,
  mutatingMethods,
  standardGlobals,
} from './constants.ts'
import {
  assignedCaptures,
  assignmentTarget,
  boundNames,
  isNative,
  type NamePath,
  parseFunction,
  pathOf,
  type ScopedNode,
  sourceOf,
  walk,
  walkScopes,
} from './syntax.ts'

const maxFunctions = 50
const opaque = '?'
const reflectiveGlobals: ReadonlySet<string> = new Set([
  'Object',
  'Reflect',
  'JSON',
  'Proxy',
  'Function',
  'eval',
])

interface Source {
  /** The function itself, and the helpers that it captures. */
  readonly functions: ReadonlySet<AnyFunction>
  /** The descriptions of the captured values. Undefined for one that cannot be read. */
  readonly constants: readonly (string | undefined)[]
  /** False if the function can reach code or values that these omit. */
  readonly isComplete: boolean
}

export function sourceDigest(root: AnyFunction): string {
  const digests = inspect(root).constants.map(text => (text === undefined ? opaque : digest(text)))
  return digest(`${sourceOf(root)} ${digests}`)
}

/** How a function and its helpers use properties. */
export interface PropertyUse {
  /** The properties that they read or set, among other names. */
  readonly names: ReadonlySet<string>
  /** False if they may compute a name, merge two objects, or cannot be read. Otherwise they can only copy the other properties. */
  readonly isComplete: boolean
}

export function propertyUseOf(root: AnyFunction): PropertyUse {
  const { functions, constants, isComplete } = inspect(root)
  const nodes = [...functions].flatMap(target => ifInspectable(() => [...walk(parseFunction(target))]) ?? [])
  const strings = isComplete ? constants.flatMap(text => text?.match(/"(?:[^"\\]|\\.)*"/g) ?? []) : []
  return {
    names: new Set([...nodes.flatMap(namesIn), ...strings.map((text): string => JSON.parse(text))]),
    isComplete: isComplete && !nodes.some(usesUnnamedProperties),
  }
}

function usesUnnamedProperties(node: AnyNode): boolean {
  if (node.type === 'Identifier') return reflectiveGlobals.has(node.name)
  if (node.type === 'Property') return node.computed && node.key.type !== 'Literal'
  if (node.type === 'MemberExpression') return node.computed && node.property.type !== 'Literal'
  if (node.type === 'BinaryExpression') return node.operator === 'in' && node.left.type !== 'Literal'
  if (node.type === 'ObjectExpression')
    return node.properties.filter(({ type }) => type === 'SpreadElement').length > 1
  return node.type === 'ForInStatement'
}

function namesIn(node: AnyNode): string[] {
  if (node.type === 'Literal') return [String(node.value)]
  const key =
    node.type === 'Property' ? node.key : node.type === 'MemberExpression' ? node.property : undefined
  return key?.type === 'Identifier' ? [key.name] : key?.type === 'Literal' ? namesIn(key) : []
}

function inspect(root: AnyFunction): Source {
  const functions = new Set([root])
  const receivers = new Map<unknown, unknown>()
  const mutated = new Set<string>()
  const captured: { readonly variable: string; readonly text: string | undefined }[] = []
  let isComplete = true
  const describeOther = (value: unknown): string => {
    isComplete &&= typeof value === 'function' && functions.size < maxFunctions
    if (typeof value !== 'function') return opaque
    if (functions.size < maxFunctions) functions.add(value as AnyFunction)
    return digest(sourceOf(value as AnyFunction))
  }
  for (const target of functions) {
    const syntax = ifInspectable(() => parseFunction(target))
    isComplete &&= syntax !== undefined
    if (syntax === undefined) continue
    let scopes: ReturnType<typeof capturedScopes> | undefined
    const read = (path: NamePath): unknown => {
      scopes ??= [{ this: receivers.get(target) }, ...capturedScopes(target)]
      return valueAt(scopes.find(one => Object.hasOwn(one, path[0])) ?? globalThis, path, receivers)
    }
    const nodes = [...walkScopes(syntax)]
    for (const name of assignedCaptures(syntax)) mutated.add(name)
    for (const scoped of nodes)
      for (const name of mutatedNames(scoped, read)) if (isCaptured(name, scoped)) mutated.add(name)
    for (const path of nodes.flatMap(capturedPaths)) {
      const [variable] = path
      if (mutated.has(variable)) continue
      captured.push({ variable, text: ifInspectable(() => describeConstant(read(path), describeOther)) })
    }
  }
  const constants = captured.filter(({ variable }) => !mutated.has(variable)).map(({ text }) => text)
  isComplete &&= mutated.size === 0 && !constants.includes(undefined)
  return { functions, constants, isComplete }
}

/** What cannot be parsed or read is covered only by `indexVersions` and the check of OQ10. */
function ifInspectable<Result>(inspect: () => Result): Result | undefined {
  try {
    return inspect()
  } catch {
    return undefined
  }
}

/** For a built-in method, as in `statuses.includes`, it returns the receiver. It records those of other methods. */
function valueAt(scope: object, [variable, ...names]: NamePath, receivers: Map<unknown, unknown>): unknown {
  let value = Reflect.get(scope, variable)
  for (const name of names) {
    if (isPrimitive(value) || (typeof value[name] === 'function' && isNative(value[name]))) break
    if (typeof value[name] === 'function' && kindOf(value) === 'Object') receivers.set(value[name], value)
    value = value[name]
  }
  return value
}

function isCaptured(name: string, { locals }: ScopedNode): boolean {
  return !locals.includes(name) && !standardGlobals.has(name)
}

/** `const { max } = settings` reads only `settings.max`. */
function capturedPaths(scoped: ScopedNode): NamePath[] {
  const { node, parent } = scoped
  const path = pathOf(node)
  if (path === undefined || !isCaptured(path[0], scoped)) return []
  if (parent?.type !== 'VariableDeclarator' || parent.id.type !== 'ObjectPattern') return [path]
  return parent.id.properties.map(one =>
    one.type === 'Property' && !one.computed && one.key.type === 'Identifier'
      ? [...path, one.key.name]
      : path,
  )
}

/** The variables whose objects a node changes, directly or as the arguments of a helper. */
function mutatedNames(scoped: ScopedNode, read: (path: NamePath) => unknown): string[] {
  const { node } = scoped
  if (node.type !== 'CallExpression') return directlyMutated(node)
  const [path] = capturedPaths({ ...scoped, node: node.callee, parent: node })
  const helper = path && ifInspectable(() => parseFunction(read(path) as AnyFunction))
  if (path === undefined || helper === undefined) return directlyMutated(node)
  // `money.add` of a module or a plain object is a helper, whereas `cache.add` of an instance changes it.
  const isPlain = kindOf(read([path[0], ...path.slice(1, -1)])) === 'Object'
  const names = [...walk(helper)].flatMap(directlyMutated)
  return node.arguments
    .filter((_, at) => boundNames(helper.params[at]).some(name => names.includes(name)))
    .flatMap(variableOf)
    .concat(isPlain ? [] : directlyMutated(node))
}

function directlyMutated(node: AnyNode): string[] {
  const isMutation = node.type === 'CallExpression' && mutatingMethods.has(pathOf(node.callee)?.at(-1))
  const target = isMutation ? node.callee : assignmentTarget(node)
  return target?.type === 'MemberExpression' ? variableOf(target) : []
}

function variableOf(node: AnyNode): string[] {
  if (node.type === 'MemberExpression') return variableOf(node.object)
  return node.type === 'CallExpression' ? variableOf(node.callee) : [...(pathOf(node) ?? [])]
}
