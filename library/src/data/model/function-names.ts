/** The names under which an application's functions are traced and counted (../calls/SPEC.md, FN1 to FN3). */

import * as is from '@synod/cluster/config/option-rules.ts'
import { type OptionCheck, optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { FunctionKind } from '@synod/cluster/recording/origin.ts'
import { getOrCreate } from '@synod/runtime/protocol'

/** A process has one object for each kind and name, so it can be the key of a `Map`. */
export interface FunctionName {
  readonly kind: FunctionKind
  readonly name: string
}

/** The options of `transaction`, `once` and `query`. */
export interface CallOptions {
  /**
   * Names the call in traces and on the dashboard, like `checkout`: 1 to 60 characters. Use a constant, without keys or
   * values. A process distinguishes 200 such names, and shows further ones as `(other)`.
   */
  readonly name?: string | undefined
}

export const functionNameLimits = {
  /** Of the option `name`. In any script, a label then fits into a record. */
  length: 60,
  /** Names from that option. They have their own limit, so that computed ones cannot displace those of definitions. */
  given: 200,
  defined: 2_000,
}

/** Replaces the names beyond a limit. */
const otherFunctions = '(other)'

export type ReadOperation =
  | 'search'
  | 'read'
  | 'exists'
  | 'entries'
  | 'list'
  | 'find'
  | 'count'
  | 'aggregate'
  | 'watch'
type Origin = 'given' | 'defined'

const used: Record<Origin, number> = { given: 0, defined: 0 }
const byKind = new Map<FunctionKind, Map<string, FunctionName>>()
const labels = new Map<FunctionName, string>()
// These tables find a name by its parts, because joining them would allocate a string for each call.
const methods = new Map<string, Map<string, FunctionName>>()
const reads = new Map<ReadOperation, Map<string, Map<string, FunctionName>>>()

/** For a live query or a mutation, `name` is its key in the API. For a run, it is its type. */
export function functionName(kind: FunctionKind, name: string, origin: Origin = 'defined'): FunctionName {
  const names = getOrCreate(byKind, kind, () => new Map())
  const known = names.get(name)
  if (known !== undefined) return known
  if (name !== otherFunctions) {
    if (used[origin] >= functionNameLimits[origin]) return functionName(kind, otherFunctions)
    used[origin]++
  }
  const added = { kind, name }
  names.set(name, added)
  labels.set(added, `${kind} ${name}`)
  return added
}

/** The form in recordings, like `method wallets.withdraw` (cluster/src/recording/origin.ts). */
export function labelOf(named: FunctionName | undefined): string | undefined {
  return named && labels.get(named)
}

/** Like `wallets.withdraw`. */
export function methodName(type: string, method: string): FunctionName {
  return (
    methods.get(type)?.get(method) ??
    remember(methods, type, method, functionName('method', `${type}.${method}`))
  )
}

interface ReadType {
  readonly type: string
  readonly definition: { readonly index?: object | undefined; readonly search?: object | undefined }
}

/** Like `issues.list` or `issues.find(recent)`. It omits an index that the type lacks, which may come from a request. */
export function readName(
  { type, definition }: ReadType,
  operation: ReadOperation,
  given?: string,
): FunctionName {
  const indexes = operation === 'search' ? definition.search : definition.index
  const index = typeof given === 'string' && Object.hasOwn(indexes ?? {}, given) ? given : ''
  const types = getOrCreate(reads, operation, () => new Map())
  const known = types.get(type)?.get(index)
  if (known !== undefined) return known
  const name = `${type}.${operation}${index === '' ? '' : `(${index})`}`
  return remember(types, type, index, functionName('query', name))
}

interface RunType {
  readonly type: string
  readonly workflow?: unknown
  readonly feed?: { readonly name: string }
  readonly specs: readonly { readonly isJob?: boolean | undefined }[]
}

export function runKind({ workflow, specs }: RunType): 'job' | 'saga' | 'workflow' {
  return workflow !== undefined ? 'workflow' : specs[0]?.isJob ? 'job' : 'saga'
}

export function runName(run: RunType): FunctionName {
  return run.feed ? functionName('feed', run.feed.name) : functionName(runKind(run), run.type)
}

const checkOptions: OptionCheck = optionCheck<CallOptions>('transaction', {
  name: is.rule(
    `1 to ${functionNameLimits.length} printable characters, as in { name: 'checkout' }`,
    name =>
      typeof name === 'string' &&
      name.length <= functionNameLimits.length &&
      /^[^\p{Cc}\p{Cs}]+$/u.test(name),
  ),
})

/** Without the option `name`, the name is the kind. Throws a `TypeError` for an invalid name. */
export function givenName(kind: 'transaction' | 'query', options: CallOptions | undefined): FunctionName {
  if (options !== undefined) checkOptions(options, kind)
  return options?.name === undefined ? functionName(kind, kind) : functionName(kind, options.name, 'given')
}

function remember(
  table: Map<string, Map<string, FunctionName>>,
  type: string,
  part: string,
  found: FunctionName,
): FunctionName {
  if (found.name !== otherFunctions) getOrCreate(table, type, () => new Map()).set(part, found)
  return found
}
