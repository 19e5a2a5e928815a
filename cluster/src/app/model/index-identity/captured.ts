/** Reads the variables that a function captures. JavaScript cannot, so this asks V8's inspector, which opens no port. */
import type { Runtime } from 'node:inspector'
import { runInThisContext } from 'node:vm'

export type AnyFunction = (...args: never[]) => unknown
type Variables = Readonly<Record<string, unknown>>

interface Exchange {
  readonly target: AnyFunction
  scopes?: ArrayLike<{ readonly description: string; readonly object: Variables }>
}

const exchangeName = 'synod.capturedScopes'
const exchangeCode = `globalThis[Symbol.for('${exchangeName}')]`

/**
 * The enclosing scopes, innermost first, without the global one. Throws if the inspector is unavailable, as under
 * `--permission`. Reading a variable throws if it is not initialized yet.
 */
export function capturedScopes(target: AnyFunction): readonly Variables[] {
  // A static import would fail in a build of Node.js without the inspector.
  const session = new (process.getBuiltinModule('node:inspector').Session)()
  // A session in the same thread responds synchronously.
  const post = <Result>(method: string, params: object): Result => {
    let response: { readonly error: Error | null; readonly result: unknown } | undefined
    session.post(method, params, (error, result) => {
      response = { error, result }
    })
    if (response?.result === undefined) throw response?.error ?? new Error('the inspector did not respond')
    return response.result as Result
  }
  // The inspector evaluates in the main context, whereas Jest runs this module in another one.
  const main: Record<symbol, Exchange> = runInThisContext('globalThis')
  const exchange: Exchange = { target }
  session.connect()
  try {
    main[Symbol.for(exchangeName)] = exchange
    const { result } = post<Runtime.EvaluateReturnType>('Runtime.evaluate', {
      expression: `(${exchangeCode}).target`,
    })
    const { internalProperties } = post<Runtime.GetPropertiesReturnType>('Runtime.getProperties', {
      objectId: result.objectId,
      ownProperties: true,
    })
    post('Runtime.callFunctionOn', {
      objectId: internalProperties?.find(({ name }) => name === '[[Scopes]]')?.value?.objectId,
      functionDeclaration: `function () { ${exchangeCode}.scopes = this }`,
    })
  } finally {
    delete main[Symbol.for(exchangeName)]
    session.disconnect()
  }
  if (exchange.scopes === undefined) throw new Error('the inspector returned no scopes')
  return Array.from(exchange.scopes)
    .filter(({ description }) => description !== 'Global')
    .map(({ object }) => object)
}
