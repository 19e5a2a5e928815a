/** Calls a function with the arguments from a browser, and encodes its outcome (SPEC.md, LQ12). */

import { errorMessage } from '@synod/runtime/protocol'
import { type ArgumentIssue, decode, encode, type Failure, type LiveErrorCode } from '../browser/protocol.ts'
import { returnedRows } from '../data/calls/function-stats.ts'
import { Invalid, type Issue, keysOf, validateArguments, validValue } from '../data/model/actors/schema.ts'
import type { CallUsage } from '../data/model/environment.ts'
import { type FunctionName, functionName } from '../data/model/function-names.ts'
import type { AnyFunction, LiveCaller } from './definition.ts'
import type { LiveLimits } from './options.ts'
import type { Permit } from './validations.ts'

/** An error that the endpoint itself reports to the browser. */
export class RequestError extends Error {
  readonly failure: Failure

  constructor(
    code: LiveErrorCode,
    message: string,
    details?: Pick<Failure, 'mayHaveTakenEffect' | 'issues' | 'retryAfterMs'>,
  ) {
    super(message)
    this.failure = { code, message, ...details }
  }
}

export interface Api {
  readonly functions: ReadonlyMap<string, AnyFunction>
  readonly limits: LiveLimits
}

export interface Call {
  readonly name: string
  /** Encoded, so that each run gets its own copy. */
  readonly args: string
}

/** Resolves to the encoded `Outcome`. `access` is the first argument of the function. */
export async function invoke(
  { functions, limits }: Api,
  kind: AnyFunction['kind'],
  { name, args }: Call,
  access: object,
  caller: LiveCaller,
  admit: (args: string) => Promise<Permit> | undefined,
  usage?: CallUsage,
): Promise<string> {
  const target = functions.get(name)
  if (target?.kind !== kind) throw new RequestError('NOT_FOUND', `the server has no ${kind} named ${name}`)
  const admitted = admit(args)
  const permit = admitted && (await admitted)
  let text: string
  try {
    const parsed = await parseArgs(target, name, args)
    permit?.onValidated()
    const data = await target.run(access as never, caller, parsed as never)
    text = encode({ data })
    if (usage !== undefined && usage.rowsRead > 0) usage.rowsReturned = returnedRows(data)
  } finally {
    permit?.release()
  }
  if (Buffer.byteLength(text) <= limits.maxResultBytes) return text
  throw new RequestError(
    'LIMIT_EXCEEDED',
    `the result of ${name} exceeds maxResultBytes (${limits.maxResultBytes})`,
  )
}

export function decodeInput(text: string, what: string): unknown {
  try {
    return decode(text)
  } catch (error) {
    throw new RequestError('INVALID_ARGUMENTS', `${what} cannot be decoded: ${errorMessage(error)}`)
  }
}

async function parseArgs({ args: schema }: AnyFunction, name: string, text: string): Promise<unknown> {
  const args = decodeInput(text, `the arguments of ${name}`)
  if (schema === undefined && args !== undefined)
    throw new RequestError('INVALID_ARGUMENTS', `${name} has no schema in args, so it accepts no arguments`)
  if (schema === undefined) return undefined
  let issues: ArgumentIssue[] = []
  try {
    const pending = validateArguments(args, () => schema['~standard'].validate(args))
    // During an `await`, the issues of all validations in this turn would be in memory together.
    const result = 'then' in pending ? await pending : pending
    issues = result.issues?.slice(0, maxIssues).map(publicIssue) ?? []
    return validValue(result, `the argument of ${name}`)
  } catch (error) {
    throw error instanceof Invalid ? new RequestError('INVALID_ARGUMENTS', error.message, { issues }) : error
  }
}

const maxIssues = 50
const maxIssueLength = 200

/** Messages and keys can quote the input, so both are cut. */
function publicIssue(issue: Issue): ArgumentIssue {
  const path = keysOf(issue).map(key => (typeof key === 'number' ? key : String(key)))
  while (path.join().length > maxIssueLength) path.length = Math.min(path.length - 1, maxIssueLength)
  return { path, message: String(issue.message).slice(0, maxIssueLength).toWellFormed() }
}

/** Names a call in logs and metrics, where a browser must not be able to add names. */
export function subjectOf({ functions }: Api, kind: AnyFunction['kind'], name: string): string {
  return `${kind} ${functions.has(name) ? name : '(unknown)'}`
}

/** [FN1] As in `subjectOf`, a browser cannot add names. */
export function functionOf({ functions }: Api, kind: AnyFunction['kind'], name: string): FunctionName {
  return functionName(kind, functions.get(name)?.kind === kind ? name : '(unknown)')
}
