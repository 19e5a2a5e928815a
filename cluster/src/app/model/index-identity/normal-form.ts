/**
 * [OQ15] The normal form of a function: the decision tree of the operations that it applies to its arguments, found by
 * symbolic execution. It has no variable names or control-flow syntax. Captured constants appear as their values, and
 * helpers are inlined. Equal forms imply equal results, but equivalent functions can have different forms.
 *
 * Digests of the form are stored and sent, so a change to it causes rebuilds, and scans during an upgrade.
 */

import { errorMessage } from '@synod/runtime/errors'
import { type AnyFunction, capturedScopes } from './captured.ts'
import { describeConstant, digest, isPrimitive, standardGlobals } from './constants.ts'
import { invoke } from './interpreter.ts'
import { isRandomSource, mayUseLocalSettings, usesNondeterministically } from './nondeterminism.ts'
import { type Analysis, Closure, Path, PathEnd, Symbolic, unsupported } from './path.ts'
import { assignedCaptures, isNative, parseFunction } from './syntax.ts'

/** What a function reads. */
interface Dependencies {
  /** It reads a variable of an enclosing scope, which the program may change later. */
  readonly hasCaptures: boolean
  /** It may read a clock or random numbers. */
  readonly isNondeterministic: boolean
  /** It may depend on the time zone or locale of its process. */
  readonly usesLocalSettings: boolean
  /** The properties of its first argument that it reads, in order. Undefined if it uses that argument in any other way. */
  readonly fields: readonly string[] | undefined
}

/** The digest, or the reason why there is none. */
export type NormalForm =
  | ({ readonly digest: string; readonly obstacle?: undefined } & Dependencies)
  | ({ readonly digest?: undefined; readonly obstacle: string } & Partial<Dependencies>)

/** The number of paths can be exponential. */
const maxSteps = 100_000
const maxCallbackLevels = 8
/** A longer string is hashed once, instead of on every path. */
const maxInlineLength = 1_000

/** Parameters beyond `arity` are undefined. Of the application's code, only getters of captured objects run. */
export function normalForm(target: AnyFunction, arity: number): NormalForm {
  const analysis = new FunctionAnalysis()
  try {
    const digest = analysis.digestOf(analysis.closureOf(target), 0, arity)
    const { hasCaptures, isNondeterministic, usesLocalSettings, fields } = analysis
    return { digest, hasCaptures, isNondeterministic, usesLocalSettings, fields }
  } catch (error) {
    return { obstacle: errorMessage(error) }
  }
}

function isFirstArgument(value: unknown): boolean {
  return value instanceof Symbolic && value.term === '$0.0'
}

class FunctionAnalysis implements Analysis {
  hasCaptures = false
  isNondeterministic = false
  usesLocalSettings = false
  readonly #closures = new Map<AnyFunction, Closure>()
  readonly #constants = new Map<unknown, string>()
  #steps = 0
  readonly #fields = new Set<string>()
  /** The uses of the first argument, except for reading a property with a constant name. */
  #otherUses = 0

  get fields(): readonly string[] | undefined {
    return this.#otherUses === 0 ? [...this.#fields].sort() : undefined
  }

  onGet(object: unknown, key: unknown): void {
    if (!isFirstArgument(object) || typeof key !== 'string') return
    this.#fields.add(key)
    this.#otherUses -= 1
  }

  step(): void {
    if (++this.#steps > maxSteps) unsupported('too many branches')
  }

  closureOf(target: AnyFunction): Closure {
    if (isNative(target)) unsupported('a native or bound function')
    const known = this.#closures.get(target)
    if (known !== undefined) return known
    const syntax = parseFunction(target)
    const assigned = assignedCaptures(syntax)
    this.usesLocalSettings ||= mayUseLocalSettings(syntax)
    const globals = new Set<string>()
    let scopes: ReturnType<typeof capturedScopes> | undefined
    const captured = (name: string): unknown => {
      // With lazy initialization, the form would depend on whether the function has run.
      if (assigned.includes(name)) unsupported('an assignment to a captured variable')
      scopes ??= capturedScopes(target)
      const scope = scopes.find(one => Object.hasOwn(one, name))
      if (scope === undefined && standardGlobals.has(name)) {
        if (!globals.has(name)) this.isNondeterministic ||= usesNondeterministically(syntax, name)
        globals.add(name)
        return new Symbolic(name)
      }
      this.hasCaptures = true
      if (scope !== undefined) return scope[name]
      return name in globalThis ? Reflect.get(globalThis, name) : unsupported(`${name}, which cannot be read`)
    }
    const closure = new Closure(syntax, { variables: new Map(), captured })
    this.#closures.set(target, closure)
    return closure
  }

  describe(value: unknown, level: number): string {
    if (isFirstArgument(value)) this.#otherUses += 1
    if (value instanceof Symbolic)
      return value.term ?? unsupported('`this`, `arguments` or a captured counter')
    if (value instanceof Closure) return `function ${this.digestOf(value, level + 1)}`
    this.isNondeterministic ||= isRandomSource(value)
    const describeOther = (other: unknown): string =>
      typeof other === 'function'
        ? this.describe(this.closureOf(other as AnyFunction), level)
        : unsupported('a symbol or an instance of a class')
    const isShort = typeof value === 'string' ? value.length <= maxInlineLength : isPrimitive(value)
    if (isShort || typeof value === 'function') return describeConstant(value, describeOther)
    const text = this.#constants.get(value) ?? `constant ${digest(describeConstant(value, describeOther))}`
    this.#constants.set(value, text)
    return text
  }

  digestOf(closure: Closure, level: number, arity = closure.syntax.params.length): string {
    if (level > maxCallbackLevels) unsupported('recursion')
    const args = Array.from({ length: arity }, (_, at) => new Symbolic(`$${level}.${at}`))
    // Each path runs from the start, so the interpreter never copies its state.
    const explore = (choices: readonly boolean[]): string => {
      const path = new Path(this, level, choices)
      try {
        return path.end('return', [invoke({ path, depth: 0 }, closure, args)])
      } catch (end) {
        if (!(end instanceof PathEnd)) throw end
        if (end.condition === undefined) return path.text
        const [yes, no] = [explore([...choices, true]), explore([...choices, false])]
        return path.text + (yes === no ? yes : digest(`if(${end.condition}){${yes}}{${no}}`))
      }
    }
    return digest(explore([]))
  }
}
