/** Parses the source text of a function, and finds the names in it. */
import { type AnyNode, type Function as FunctionNode, parseExpressionAt } from 'acorn'
import type { AnyFunction } from './captured.ts'

export type FunctionSyntax = Extract<AnyNode, FunctionNode>

export function sourceOf(target: AnyFunction): string {
  return Function.prototype.toString.call(target)
}

export function isNative(target: AnyFunction): boolean {
  return sourceOf(target).endsWith('{ [native code] }')
}

/** Throws for a class, and for a native or bound function. */
export function parseFunction(target: AnyFunction): FunctionSyntax {
  const parse = (text: string): AnyNode => parseExpressionAt(text, 0, { ecmaVersion: 'latest' })
  let node: AnyNode | undefined
  try {
    node = parse(`(${sourceOf(target)})`)
  } catch {
    // A method is valid only within an object.
    node = [...walk(parse(`({${sourceOf(target)}})`))].find(isFunction)
  }
  if (node === undefined || !isFunction(node)) throw new Error('it uses a class')
  return node
}

export function isFunction(node: AnyNode): node is FunctionSyntax {
  return node.type.includes('Function')
}

/** A node and its descendants, except the names of properties. */
export function* walk(node: AnyNode, enters: (node: AnyNode) => boolean = () => true): Generator<AnyNode> {
  yield node
  if (enters(node)) for (const child of childrenOf(node)) yield* walk(child, enters)
}

function* childrenOf(node: AnyNode): Generator<AnyNode> {
  for (const [field, value] of Object.entries(node)) {
    if ((field === 'key' || field === 'property') && !('computed' in node && node.computed)) continue
    for (const child of [value].flat()) if (typeof child?.type === 'string') yield child
  }
}

export interface ScopedNode {
  readonly node: AnyNode
  readonly parent: AnyNode | undefined
  /** The variables in scope that are declared within the root. */
  readonly locals: readonly string[]
}

/** Like `walk`, but it does not enter a path (`pathOf`). */
export function* walkScopes(node: AnyNode, outer?: ScopedNode): Generator<ScopedNode> {
  const scoped = { node, parent: outer?.node, locals: [...(outer?.locals ?? []), ...declaredIn(node)] }
  yield scoped
  if (pathOf(node) === undefined) for (const child of childrenOf(node)) yield* walkScopes(child, scoped)
}

function declaredIn(node: AnyNode): string[] {
  if (isFunction(node)) {
    const hoisted = [...walk(node.body, one => !isFunction(one))].flatMap(varNames)
    return [node.id, ...node.params].flatMap(boundNames).concat(hoisted)
  }
  if (node.type === 'CatchClause') return boundNames(node.param)
  return [...childrenOf(node)].flatMap(child => {
    if (child.type === 'FunctionDeclaration') return boundNames(child.id)
    return child.type === 'VariableDeclaration' ? boundNames(child) : []
  })
}

/** The captured variables that a function assigns. */
export function assignedCaptures(syntax: FunctionSyntax): string[] {
  return [...walkScopes(syntax)].flatMap(({ node, locals }) =>
    boundNames(assignmentTarget(node)).filter(name => !locals.includes(name)),
  )
}

/** Whether it has no calls or assignments, like the getter that a bundler generates for an export. */
export function onlyReads(getter: AnyFunction): boolean {
  const effect = /^(Call|New|Import|TaggedTemplate|Assignment|Update)Expression$/
  return !isNative(getter) && ![...walk(parseFunction(getter))].some(({ type }) => effect.test(type))
}

export function varNames(node: AnyNode): string[] {
  return node.type === 'VariableDeclaration' && node.kind === 'var' ? boundNames(node) : []
}

/** The variables that a pattern or a declaration binds. */
export function boundNames(node: AnyNode | null | undefined): string[] {
  switch (node?.type) {
    case 'Identifier':
      return [node.name]
    case 'VariableDeclaration':
      return node.declarations.flatMap(({ id }) => boundNames(id))
    case 'ObjectPattern':
      return node.properties.flatMap(one => boundNames(one.type === 'Property' ? one.value : one))
    case 'ArrayPattern':
      return node.elements.flatMap(boundNames)
    case 'AssignmentPattern':
      return boundNames(node.left)
    case 'RestElement':
      return boundNames(node.argument)
    default:
      return []
  }
}

export function assignmentTarget(node: AnyNode): AnyNode | undefined {
  if (node.type === 'AssignmentExpression' || node.type === 'ForOfStatement') return node.left
  return node.type === 'UpdateExpression' ? node.argument : undefined
}

export type NamePath = readonly [variable: string, ...properties: string[]]

/** `settings.limits.max` as its three names. Undefined for any other kind of expression. */
export function pathOf(node: AnyNode): NamePath | undefined {
  if (node.type === 'Identifier') return [node.name]
  if (node.type === 'ThisExpression') return ['this']
  if (node.type !== 'MemberExpression' || node.computed || node.property.type !== 'Identifier')
    return undefined
  const path = pathOf(node.object)
  return path && [...path, node.property.name]
}

/** The variable behind a statistics or coverage counter, such as `calls++` or `coverage().s[3]++`. */
export function counterVariable(node: AnyNode): string | undefined {
  if (node.type === 'UpdateExpression') return rootOfCounter(node.argument)
  const isIncrement =
    node.type === 'AssignmentExpression' && node.operator === '+=' && node.right.type === 'Literal'
  return isIncrement ? rootOfCounter(node.left) : undefined
}

function rootOfCounter(node: AnyNode): string | undefined {
  if (node.type === 'MemberExpression' && (!node.computed || node.property.type === 'Literal'))
    return rootOfCounter(node.object)
  if (node.type === 'CallExpression' && node.arguments.length === 0) return rootOfCounter(node.callee)
  return node.type === 'Identifier' ? node.name : undefined
}
