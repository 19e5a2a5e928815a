/** A route as data: the app registers it, OpenAPI describes it, and other methods on its path get 405. */
import type { Context, MiddlewareHandler } from 'hono'

export const methods = ['GET', 'POST', 'PUT', 'DELETE'] as const
export type Method = (typeof methods)[number]

export interface Route {
  readonly method: Method
  /** In OpenAPI form: `/kv/{keyspace}/{key}`. */
  readonly path: string
  /** Unique and stable: generated clients use it as a method name. */
  readonly operationId: string
  readonly summary: string
  readonly tag: string
  /** JSON Schema of the path parameters, by name. Parameters that are not listed are strings. */
  readonly parameters?: Readonly<Record<string, object>>
  /** JSON Schema of the body, if the route takes one. */
  readonly body?: object
  readonly query?: Readonly<Record<string, object>>
  /** Status → its meaning. The body of 200 is described by `result`. */
  readonly answers: Readonly<Record<number, string>>
  readonly result: object
  /** The 200 response is text instead of JSON. */
  readonly text?: true
  /** Load balancers also call it with OPTIONS, and read only the status. */
  readonly probe?: true
  /** Runs around the handler. */
  readonly middleware?: MiddlewareHandler
  handle(c: Context): Promise<Response> | Response
}

/** Converts `/kv/{keyspace}/{key}` to Hono's form. */
export function honoPath(path: string): string {
  return path.replace(/\{(\w+)\}/g, ':$1')
}

export function parameter(c: Context, name: string): string {
  return c.req.param(name) ?? ''
}
