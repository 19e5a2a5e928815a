/** [OQ16] Identifies a function that has no normal form: by its source text, and by what it captures. */
import type { AnyNode } from 'acorn'
import { type AnyFunction, capturedScopes } from './captured.ts'
import { describeConstant, digest, isPrimitive, mutatingMethods, standardGlobals } from './constants.ts'
import {
  assignmentTarget,
  boundNames,
  isFunction,
  isNative,
  parseFunction,
  pathOf,
  sourceOf,
  walk,
} from './syntax.ts'

const maxFunctions = 50
const opaque = '?'

export function sourceDigest(root: AnyFunction): string {
  const functions = new Set([root])
  const mutated = new Set<string>()
  const captured: { readonly variable: string; readonly text: string }[] = []
  const describeOther = (value: unknown): string => {
    if (typeof value !== 'function') return opaque
    if (functions.size < maxFunctions) functions.add(value as AnyFunction)
    return digest(sourceOf(value as AnyFunction))
  }
  for (const target of functions) {
    const syntax = ifInspectable(() => parseFunction(target))
    if (syntax === undefined) continue
    const nodes = [...walk(syntax)]
    const locals = new Set(nodes.flatMap(declaredNames))
    for (const name of nodes.flatMap(mutatedNames)) if (!locals.has(name)) mutated.add(name)
    let scopes: ReturnType<typeof capturedScopes> | undefined
    for (const node of walk(syntax, one => pathOf(one) === undefined)) {
      const path = pathOf(node)
      if (path === undefined) continue
      const [variable] = path
      if (locals.has(variable) || mutated.has(variable) || standardGlobals.has(variable)) continue
      const text = ifInspectable(() => {
        scopes ??= capturedScopes(target)
        const scope = scopes.find(one => Object.hasOwn(one, variable)) ?? globalThis
        return digest(describeConstant(valueAt(scope, path), describeOther))
      })
      captured.push({ variable, text: text ?? opaque })
    }
  }
  const constants = captured.filter(({ variable }) => !mutated.has(variable))
  return digest(`${sourceOf(root)} ${constants.map(({ text }) => text)}`)
}

/** What cannot be parsed or read is covered only by `indexVersions` and the check of OQ10. */
function ifInspectable<Result>(inspect: () => Result): Result | undefined {
  try {
    return inspect()
  } catch {
    return undefined
  }
}

/** For a built-in method, as in `statuses.includes`, it returns the receiver. */
function valueAt(scope: object, [variable, ...names]: readonly [string, ...string[]]): unknown {
  let value = Reflect.get(scope, variable)
  for (const name of names) {
    if (isPrimitive(value) || (typeof value[name] === 'function' && isNative(value[name]))) break
    value = value[name]
  }
  return value
}

function declaredNames(node: AnyNode): string[] {
  if (isFunction(node)) return [node.id, ...node.params].flatMap(boundNames)
  if (node.type === 'CatchClause') return boundNames(node.param)
  return node.type === 'VariableDeclaration' ? boundNames(node) : []
}

function mutatedNames(node: AnyNode): string[] {
  const isMutation =
    node.type === 'CallExpression' &&
    node.callee.type === 'MemberExpression' &&
    mutatingMethods.has(pathOf(node.callee)?.at(-1))
  let target: AnyNode | undefined = isMutation ? node.callee : assignmentTarget(node)
  while (target?.type === 'MemberExpression' || target?.type === 'CallExpression')
    target = target.type === 'MemberExpression' ? target.object : target.callee
  return boundNames(target)
}
