/** The state of one path in the symbolic execution of a function (normal-form.ts). */
import type { AnyFunction } from './captured.ts'
import type { FunctionSyntax } from './syntax.ts'

/** A value that depends on the arguments. Any other value, except a `Closure`, stands for itself. */
export class Symbolic {
  /** Undefined if the value must not be used. */
  readonly term: string | undefined
  readonly type: 'string' | 'number' | undefined
  /** Of a concatenation. */
  readonly parts: readonly (string | Symbolic)[] | undefined

  constructor(term: string | undefined, type?: Symbolic['type'], parts?: Symbolic['parts']) {
    this.term = term
    this.type = type
    this.parts = parts
  }
}

export class Closure {
  readonly syntax: FunctionSyntax
  readonly scope: Scope

  constructor(syntax: FunctionSyntax, scope: Scope) {
    this.syntax = syntax
    this.scope = scope
  }
}

export interface Variable {
  value: unknown
  readonly frame: Frame
  /** A callback has read it, and may run at any later time. */
  isFrozen?: true
}

export interface Scope {
  readonly variables: ReadonlyMap<string, Variable>
  /** Reads a variable that no interpreted code declares. */
  captured(name: string): unknown
}

/** One call of a function. */
export interface Frame {
  readonly path: Path
  readonly depth: number
}

export interface Context extends Scope {
  readonly frame: Frame
}

/** What all paths of a function share. */
export interface Analysis {
  /** Throws once the analysis has become too expensive. */
  step(): void
  closureOf(target: AnyFunction): Closure
  describe(value: unknown, level: number): string
  /** A property is read, and both operands are described next. */
  onGet(object: unknown, key: unknown): void
}

/** Thrown to end a path. With a condition, the path forks there. */
export class PathEnd {
  readonly condition: string | undefined

  constructor(condition?: string) {
    this.condition = condition
  }
}

export class Path {
  readonly analysis: Analysis
  /** The operations since the last given choice. */
  text = ''
  /** The number of enclosing callbacks. */
  readonly #level: number
  readonly #choices: boolean[]
  readonly #decided = new Map<string, boolean>()
  #operations = 0

  constructor(analysis: Analysis, level: number, choices: readonly boolean[]) {
    this.analysis = analysis
    this.#level = level
    this.#choices = [...choices]
  }

  describe(value: unknown): string {
    return this.analysis.describe(value, this.#level)
  }

  /** Records an operation. Their order is part of the normal form, because they may throw or change objects. */
  emit(operation: string, operands: readonly unknown[], type?: Symbolic['type']): Symbolic {
    if (operation === 'get') this.analysis.onGet(operands[0], operands[1])
    this.text += `${operation}(${operands.map(operand => this.describe(operand))});`
    return new Symbolic(`%${this.#level}.${this.#operations++}`, type)
  }

  /** The condition must have no effects, and must not depend on the contents of an object. */
  decide(condition: string): boolean {
    const known = this.#decided.get(condition)
    if (known !== undefined) return known
    const choice = this.#choices.shift()
    if (choice === undefined) throw new PathEnd(condition)
    this.#decided.set(condition, choice)
    this.text = ''
    return choice
  }

  end(operation: string, operands: readonly unknown[]): never {
    this.emit(operation, operands)
    throw new PathEnd()
  }
}

export function unsupported(what: string): never {
  throw new Error(`it uses ${what}`)
}
