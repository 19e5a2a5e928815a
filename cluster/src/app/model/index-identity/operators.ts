/** JavaScript's operators on symbolic values. Forms that minifiers exchange for each other give the same result. */
import { isPrimitive } from './constants.ts'
import { Closure, type Path, Symbolic, unsupported } from './path.ts'

/** They apply to all primitives; the types only satisfy the compiler. */
const folds: Readonly<Record<string, (a: number, b: number) => unknown>> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
  '%': (a, b) => a % b,
  '**': (a, b) => a ** b,
  '&': (a, b) => a & b,
  '|': (a, b) => a | b,
  '^': (a, b) => a ^ b,
  '<<': (a, b) => a << b,
  '>>': (a, b) => a >> b,
  '>>>': (a, b) => a >>> b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
}
const commutative = new Set(['*', '&', '|', '^', '=='])
const predicates = new Set(['<', '<=', '==', 'in', 'instanceof'])
const typeofPrefix = 'typeof '

export function isTruthy(path: Path, value: unknown): boolean {
  return value instanceof Symbolic ? path.decide(path.describe(value)) : Boolean(value)
}

export function isNullish(path: Path, value: unknown): boolean {
  if (!(value instanceof Symbolic)) return value === null || value === undefined
  return path.decide(`nullish ${path.describe(value)}`)
}

/** Whether `&&`, `||` or `??` evaluates its right operand. */
export function needsRight(path: Path, operator: string, left: unknown): boolean {
  return operator === '??' ? isNullish(path, left) : isTruthy(path, left) === (operator === '&&')
}

export function isIdentical(path: Path, a: unknown, b: unknown): boolean {
  if (!(a instanceof Symbolic)) return b instanceof Symbolic ? isIdentical(path, b, a) : a === b
  if (b === null || b === undefined)
    return isNullish(path, a) && path.decide(`null ${path.describe(a)}`) === (b === null)
  if (b === 'undefined' && isTypeof(a))
    return isIdentical(path, new Symbolic(a.term?.slice(typeofPrefix.length)), undefined)
  if (!(isPrimitive(b) || b instanceof Symbolic)) unsupported('the identity of an object')
  return path.decide(`===(${[path.describe(a), path.describe(b)].sort()})`)
}

export function unary(path: Path, operator: string, value: unknown): unknown {
  switch (operator) {
    case 'void':
      return undefined
    case '!':
      return !isTruthy(path, value)
    case 'typeof':
      return value instanceof Symbolic
        ? new Symbolic(typeofPrefix + path.describe(value), 'string')
        : typeOf(value)
    case '-':
      return isPrimitive(value) ? -(value as number) : path.emit('negate', [value])
    case '+':
      return binary(path, '*', value, 1)
    case '~':
      return isPrimitive(value) ? ~(value as number) : path.emit('~', [value])
    default:
      return unsupported(operator)
  }
}

export function binary(path: Path, operator: string, a: unknown, b: unknown): unknown {
  if (operator.startsWith('!')) return !binary(path, operator.replace('!', '='), a, b)
  if (operator === '>' || operator === '>=') return binary(path, operator.replace('>', '<'), b, a)
  const hasOneType = typeOf(a) !== undefined && typeOf(a) === typeOf(b)
  if (operator === '===' || (operator === '==' && hasOneType)) return isIdentical(path, a, b)
  if (operator === '==' && [a, b].some(one => one === null || one === undefined))
    return isNullish(path, a ?? b)
  // Only 'undefined' sorts after 'u'.
  if (operator === '<' && a === 'u' && isTypeof(b)) return isIdentical(path, b, 'undefined')
  if (operator === '<' && b === 'u' && isTypeof(a)) return !isIdentical(path, a, 'undefined')
  return apply(path, operator, a, b)
}

function apply(path: Path, operator: string, a: unknown, b: unknown): unknown {
  const fold = folds[operator]
  if (fold !== undefined && isPrimitive(a) && isPrimitive(b)) return fold(a as number, b as number)
  const types = [typeOf(a), typeOf(b)]
  if (operator === '+' && types.includes('string')) return concatenate(path, a, b)
  const operands = commutative.has(operator) && isPrimitive(a) ? [b, a] : [a, b]
  if (predicates.has(operator)) return isTruthy(path, path.emit(operator, operands))
  return path.emit(operator, operands, operator !== '+' && types.includes('number') ? 'number' : undefined)
}

function concatenate(path: Path, a: unknown, b: unknown): Symbolic {
  const partsOf = (value: unknown): readonly (string | Symbolic)[] => {
    if (isPrimitive(value)) return [String(value)]
    return (value instanceof Symbolic && value.parts) || [path.emit('string', [value])]
  }
  const parts: (string | Symbolic)[] = []
  for (const part of [a, b].flatMap(partsOf)) {
    path.analysis.step()
    if (typeof part === 'string' && typeof parts.at(-1) === 'string') parts.push(parts.pop() + part)
    else if (part !== '') parts.push(part)
  }
  return new Symbolic(`concat(${parts.map(part => path.describe(part))})`, 'string', parts)
}

export function property(path: Path, object: unknown, key: unknown): unknown {
  if (object instanceof Closure) unsupported('a property of a function')
  if (object instanceof Symbolic || !isPrimitive(key) || isNullish(path, object))
    return path.emit('get', [object, key])
  return (object as Record<string, unknown>)[key as string]
}

function typeOf(value: unknown): string | undefined {
  return value instanceof Symbolic ? value.type : value instanceof Closure ? 'function' : typeof value
}

function isTypeof(value: unknown): boolean {
  return value instanceof Symbolic && value.term?.startsWith(typeofPrefix) === true
}
