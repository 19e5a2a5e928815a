/** Recognizes the uses of the standard library whose results can differ between two calls with the same arguments. */
import type { AnyNode } from 'acorn'
import { libraryName } from './constants.ts'
import { type FunctionSyntax, walk } from './syntax.ts'

/** `name` is a standard global that the function reads. A use that is not known to be deterministic counts too. */
export function usesNondeterministically(syntax: FunctionSyntax, name: string): boolean {
  // A date format without an argument formats the current time.
  if (name === 'crypto' || name === 'performance' || name === 'Intl') return true
  if (name !== 'Date' && name !== 'Math') return false
  const nodes = [...walk(syntax)]
  const harmless = new Set(nodes.map(deterministicOperand))
  return nodes.some(node => node.type === 'Identifier' && node.name === name && !harmless.has(node))
}

/** The `Math` of `Math.floor`, or the `Date` of `Date.parse`, `new Date(value)` and `instanceof Date`. */
function deterministicOperand(node: AnyNode): AnyNode | undefined {
  if (node.type === 'BinaryExpression' && node.operator === 'instanceof') return node.right
  if (node.type === 'NewExpression')
    return node.arguments.some(({ type }) => type !== 'SpreadElement') ? node.callee : undefined
  if (node.type !== 'MemberExpression' || node.computed || node.property.type !== 'Identifier')
    return undefined
  return ['now', 'random', 'call', 'apply', 'bind', 'prototype'].includes(node.property.name)
    ? undefined
    : node.object
}

/** For a captured function, such as an imported `randomUUID`. */
export function isRandomSource(value: unknown): boolean {
  return typeof value === 'function' && /random|generate/i.test(libraryName(value) ?? '')
}

const localMethods =
  /^([gs]et(FullYear|Year|Month|Date|Day|Hours|Minutes|Seconds|TimezoneOffset)|to(Locale\w*|DateString|TimeString)|localeCompare)$/

/** Whether its results may differ between processes with different time zones or locales. `Date` parses and builds local times. */
export function mayUseLocalSettings(syntax: FunctionSyntax): boolean {
  return [...walk(syntax)].some(node =>
    node.type === 'MemberExpression'
      ? node.property.type === 'Identifier' && localMethods.test(node.property.name)
      : node.type === 'Identifier' && node.name === 'Date',
  )
}
