/** Executes one path of a function symbolically. It throws for all syntax whose effect it does not record. */
import type * as Syntax from 'acorn'
import type { AnyFunction } from './captured.ts'
import { libraryName, mutatingMethods } from './constants.ts'
import { binary, isIdentical, isNullish, isTruthy, needsRight, property, unary } from './operators.ts'
import { Closure, type Context, type Frame, Symbolic, unsupported } from './path.ts'
import {
  assignmentTarget,
  boundNames,
  counterVariable,
  isFunction,
  isNative,
  sourceOf,
  varNames,
  walk,
} from './syntax.ts'

type Node = Syntax.AnyNode
type Loop = Syntax.ForOfStatement | Syntax.ForStatement | Syntax.WhileStatement
/** Undefined if the next statement runs. */
type Completion = { readonly returned: unknown } | 'break' | 'continue' | undefined

const maxCallDepth = 16
/** The value of the remaining links of an optional chain. */
const shortCircuit = Symbol('short circuit')
/** With `keepNames`, as in tsx, esbuild passes each named function through this helper. */
const nameHelper = /^\(([\w$]+),[\w$]+\)=>[\w$.]+\(\1,"name",\{value(:[\w$]+)?,configurable:(true|!0)\}\)$/

export function invoke(
  caller: Frame,
  closure: Closure,
  args: readonly unknown[],
  receiver?: unknown,
): unknown {
  const { syntax, scope } = closure
  if (syntax.async || syntax.generator) unsupported('an asynchronous function or a generator')
  if (caller.depth >= maxCallDepth) unsupported('recursion')
  const frame = { path: caller.path, depth: caller.depth + 1 }
  let context = declare({ ...scope, frame }, boundNames(syntax.id), closure)
  if (syntax.type !== 'ArrowFunctionExpression')
    context = declare(
      declare(context, ['arguments'], new Symbolic(undefined)),
      ['this'],
      receiver ?? new Symbolic(undefined),
    )
  const parameters = syntax.params.flatMap(boundNames)
  context = declare(context, parameters)
  for (const [at, parameter] of syntax.params.entries()) assign(context, parameter, args[at])
  if (syntax.body.type !== 'BlockStatement') return evaluate(context, syntax.body)
  const hoisted = ownNodes(context, syntax.body)
    .flatMap(varNames)
    .filter(name => !parameters.includes(name))
  const completion = execute(declare(context, hoisted), syntax.body)
  return typeof completion === 'object' ? completion.returned : undefined
}

/** Without those of nested functions. */
function ownNodes({ frame }: Context, root: Node): Node[] {
  return Array.from(
    walk(root, node => !isFunction(node)),
    node => {
      frame.path.analysis.step()
      return node
    },
  )
}

function declare(context: Context, names: readonly string[], value?: unknown): Context {
  if (names.length === 0) return context
  const variables = new Map(context.variables)
  for (const name of names) variables.set(name, { value, frame: context.frame })
  return { ...context, variables }
}

function enterBlock(outer: Context, body: readonly Node[]): Context {
  const functions = body.filter(node => node.type === 'FunctionDeclaration')
  const lexical = body.filter(node => node.type === 'VariableDeclaration' && node.kind !== 'var')
  const context = declare(outer, [...lexical, ...functions.map(({ id }) => id)].flatMap(boundNames))
  for (const node of functions) if (node.id) write(context, node.id.name, new Closure(node, context))
  return context
}

function read({ variables, captured, frame }: Context, name: string): unknown {
  const variable = variables.get(name)
  if (variable === undefined) return captured(name)
  if (variable.frame.path !== frame.path) variable.isFrozen = true
  return variable.value
}

function write({ variables, frame }: Context, name: string, value: unknown): void {
  const variable = variables.get(name)
  if (variable?.frame !== frame || variable.isFrozen) unsupported('an assignment to a captured variable')
  variable.value = value
}

function executeAll(context: Context, body: readonly Node[]): Completion {
  for (const node of body) {
    const completion = execute(context, node)
    if (completion !== undefined) return completion
  }
  return undefined
}

function execute(context: Context, node: Node): Completion {
  switch (node.type) {
    case 'BlockStatement':
      return executeAll(enterBlock(context, node.body), node.body)
    case 'EmptyStatement':
    case 'FunctionDeclaration':
      return undefined
    case 'VariableDeclaration':
      for (const { id, init } of node.declarations) if (init) assign(context, id, evaluate(context, init))
      return undefined
    case 'ReturnStatement':
      return { returned: node.argument ? evaluate(context, node.argument) : undefined }
    case 'ThrowStatement':
      return context.frame.path.end('throw', [])
    case 'IfStatement': {
      const branch = holds(context, node.test) ? node.consequent : node.alternate
      return branch ? execute(context, branch) : undefined
    }
    case 'SwitchStatement':
      return executeSwitch(context, node)
    case 'ForOfStatement':
    case 'ForStatement':
    case 'WhileStatement':
      return executeLoop(context, node)
    case 'BreakStatement':
      return 'break'
    case 'ContinueStatement':
      return 'continue'
    default:
      evaluate(context, node.type === 'ExpressionStatement' ? node.expression : node)
      return undefined
  }
}

function executeSwitch(outer: Context, { discriminant, cases }: Syntax.SwitchStatement): Completion {
  const value = evaluate(outer, discriminant)
  const from = (start: number): Node[] => cases.slice(start).flatMap(({ consequent }) => consequent)
  const context = enterBlock(outer, from(0))
  const match = cases.findIndex(
    ({ test }) => test && isIdentical(outer.frame.path, value, evaluate(context, test)),
  )
  const start = match >= 0 ? match : cases.findIndex(({ test }) => !test)
  const completion = start < 0 ? undefined : executeAll(context, from(start))
  return completion === 'break' ? undefined : completion
}

/** Runs an arbitrary iteration: the variables that the loop assigns become symbolic, and `repeat` has their next values. */
function executeLoop(outer: Context, node: Loop): Completion {
  const { path } = outer.frame
  const head = node.type === 'ForOfStatement' ? node.left : node.type === 'ForStatement' && node.init
  const context = enterBlock(outer, head ? [head] : [])
  if (node.type === 'ForStatement' && head) execute(context, head)
  const loop = path.emit('loop', node.type === 'ForOfStatement' ? [evaluate(outer, node.right)] : [])
  const assigned = ownNodes(context, node).flatMap(one => [
    ...boundNames(assignmentTarget(one)),
    ...varNames(one),
  ])
  const names = [...new Set(assigned)].filter(name => context.variables.get(name)?.frame === context.frame)
  for (const name of names) write(context, name, path.emit('variable', [read(context, name)]))
  if (node.type === 'ForOfStatement') {
    if (path.decide(`done ${loop.term}`)) return undefined
    assign(context, node.left, path.emit('next', [loop]))
  } else if (node.test && !holds(context, node.test)) return undefined
  const completion = execute(context, node.body)
  if (completion === 'break') return undefined
  if (typeof completion === 'object') return completion
  if (node.type === 'ForStatement' && node.update) evaluate(context, node.update)
  return path.end('repeat', [loop, ...names.map(name => read(context, name))])
}

function holds(context: Context, node: Node): boolean {
  return isTruthy(context.frame.path, evaluate(context, node))
}

function evaluate(context: Context, node: Node): unknown {
  const { path } = context.frame
  const value = (child: Node): unknown => evaluate(context, child)
  path.analysis.step()
  switch (node.type) {
    case 'Literal':
      return node.value
    case 'Identifier':
      return node.name === 'undefined' && !context.variables.has(node.name)
        ? undefined
        : read(context, node.name)
    case 'ThisExpression':
      return read(context, 'this')
    case 'ArrowFunctionExpression':
    case 'FunctionExpression':
      return new Closure(node, context)
    case 'TemplateLiteral':
      return node.expressions.reduce<unknown>(
        (text, part, at) =>
          binary(path, '+', binary(path, '+', text, value(part)), node.quasis[at + 1]?.value.cooked),
        node.quasis[0]?.value.cooked,
      )
    case 'ArrayExpression':
      return path.emit(
        'array',
        node.elements.map(element => (element ? value(element) : unsupported('a sparse array'))),
      )
    case 'ObjectExpression':
      return path.emit('object', node.properties.map(value))
    case 'Property':
      return path.emit(`${node.kind} property`, [keyOf(context, node), value(node.value)])
    case 'SpreadElement':
      return path.emit('spread', [value(node.argument)])
    case 'SequenceExpression':
      return node.expressions.map(value).at(-1)
    case 'ConditionalExpression':
      return value(holds(context, node.test) ? node.consequent : node.alternate)
    case 'LogicalExpression': {
      const left = value(node.left)
      return needsRight(path, node.operator, left) ? value(node.right) : left
    }
    case 'UnaryExpression':
      return node.operator === 'delete'
        ? path.emit('delete', changedProperty(context, node.argument))
        : unary(path, node.operator, value(node.argument))
    case 'BinaryExpression':
      return binary(path, node.operator, value(node.left), value(node.right))
    case 'AssignmentExpression':
    case 'UpdateExpression':
      return evaluateAssignment(context, node)
    case 'ChainExpression': {
      const result = value(node.expression)
      return result === shortCircuit ? undefined : result
    }
    case 'MemberExpression':
      return evaluateMember(context, node).value
    case 'CallExpression':
      return evaluateCall(context, node)
    case 'NewExpression':
      return path.emit('new', [node.callee, ...node.arguments].map(value))
    default:
      return unsupported(`the syntax ${node.type}`)
  }
}

function keyOf(
  context: Context,
  node: Syntax.MemberExpression | Syntax.Property | Syntax.AssignmentProperty,
): unknown {
  const key = node.type === 'Property' ? node.key : node.property
  return !node.computed && key.type === 'Identifier' ? key.name : evaluate(context, key)
}

interface Member {
  readonly object?: unknown
  readonly key?: unknown
  readonly value: unknown
}

function evaluateMember(context: Context, node: Syntax.MemberExpression): Member {
  const { path } = context.frame
  const object = evaluate(context, node.object)
  if (object === shortCircuit || (node.optional && isNullish(path, object))) return { value: shortCircuit }
  const key = keyOf(context, node)
  return { object, key, value: property(path, object, key) }
}

function evaluateCall(context: Context, node: Syntax.CallExpression): unknown {
  const { frame } = context
  const { path } = frame
  const { object, key, value }: Member =
    node.callee.type === 'MemberExpression'
      ? evaluateMember(context, node.callee)
      : { value: evaluate(context, node.callee) }
  if (value === shortCircuit || (node.optional && isNullish(path, value))) return shortCircuit
  const args = node.arguments.map(argument => evaluate(context, argument))
  if (libraryName(value) !== undefined) return path.emit('call', [value, undefined, ...args])
  if (typeof value !== 'function' && !(value instanceof Closure))
    return path.emit('call', [value, object, ...args])
  const target = value as AnyFunction | Closure
  if (typeof target === 'function') {
    if (isNative(target) && mutatingMethods.has(key)) unsupported('a captured object that it changes')
    if (isNative(target))
      return key === undefined
        ? unsupported('a native or bound function')
        : path.emit('method', [object, key, ...args])
    if (nameHelper.test(sourceOf(target).replace(/\s/g, ''))) return args[0]
  }
  if (node.arguments.some(({ type }) => type === 'SpreadElement')) unsupported('spread arguments')
  return invoke(frame, target instanceof Closure ? target : path.analysis.closureOf(target), args, object)
}

function evaluateAssignment(
  context: Context,
  node: Syntax.AssignmentExpression | Syntax.UpdateExpression,
): unknown {
  const { path } = context.frame
  const counter = counterVariable(node)
  // A result that depended on a captured counter would not be a function of the state.
  if (counter !== undefined && !context.variables.has(counter)) return new Symbolic(undefined)
  if (node.type === 'UpdateExpression') {
    const before = path.emit('numeric', [evaluate(context, node.argument)])
    const after = path.emit(node.operator, [before])
    assign(context, node.argument, after)
    return node.prefix ? after : before
  }
  if (node.operator === '=' && node.left.type === 'MemberExpression') {
    const operands = [...changedProperty(context, node.left), evaluate(context, node.right)]
    path.emit('set', operands)
    return operands.at(-1)
  }
  const operator = node.operator.slice(0, -1)
  const isLogical = ['&&', '||', '??'].includes(operator)
  const before = operator === '' ? undefined : evaluate(context, node.left)
  if (isLogical && !needsRight(path, operator, before)) return before
  const right = evaluate(context, node.right)
  const after = operator === '' || isLogical ? right : binary(path, operator, before, right)
  assign(context, node.left, after)
  return after
}

function changedProperty(context: Context, node: Node): [object: Symbolic, key: unknown] {
  if (node.type !== 'MemberExpression') return unsupported(`the syntax ${node.type}`)
  const object = evaluate(context, node.object)
  return object instanceof Symbolic
    ? [object, keyOf(context, node)]
    : unsupported('a captured object that it changes')
}

function assign(context: Context, target: Node, value: unknown): void {
  const { path } = context.frame
  switch (target.type) {
    case 'Identifier':
      write(context, target.name, value)
      break
    case 'VariableDeclaration':
      for (const { id } of target.declarations) assign(context, id, value)
      break
    case 'AssignmentPattern':
      assign(
        context,
        target.left,
        isIdentical(path, value, undefined) ? evaluate(context, target.right) : value,
      )
      break
    case 'ObjectPattern':
      destructureObject(context, target, value)
      break
    case 'ArrayPattern': {
      const items = path.emit('iterate', [value, target.elements.length])
      for (const [at, element] of target.elements.entries())
        if (element) assign(context, element, property(path, items, at))
      break
    }
    default:
      unsupported(target.type === 'RestElement' ? 'a rest element' : 'an update of a property')
  }
}

function destructureObject(context: Context, { properties }: Syntax.ObjectPattern, value: unknown): void {
  const { path } = context.frame
  const keys: unknown[] = []
  for (const one of properties) {
    if (one.type === 'RestElement') assign(context, one.argument, path.emit('rest', [value, ...keys]))
    else {
      keys.push(keyOf(context, one))
      assign(context, one.value, property(path, value, keys.at(-1)))
    }
  }
}
