/** Intercepts an event of a server that others may wrap too, such as an application's tracing library. */
import type { Server } from 'node:http'

/** `next` passes the event on to the server's listeners. Returns the function that ends the interception. */
export function intercept<Args extends unknown[]>(
  server: Server,
  event: string,
  handle: (args: Args, next: () => boolean) => boolean,
): () => void {
  const own = Object.hasOwn(server, 'emit') ? server.emit : undefined
  let isActive = true
  function emit(this: Server, name: string, ...args: unknown[]): boolean {
    const inner = own ?? (Object.getPrototypeOf(server) as Server).emit
    const next = (): boolean => Reflect.apply(inner, this, [name, ...args])
    return isActive && name === event ? handle(args as Args, next) : next()
  }
  server.emit = emit as Server['emit']
  return () => {
    isActive = false
    // A later wrapper must stay in place, and still calls this one.
    if (server.emit !== emit) return
    if (own === undefined) Reflect.deleteProperty(server, 'emit')
    else server.emit = own
  }
}
