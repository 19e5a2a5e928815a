/** The paths of the demo shop, which are the only ones with data that anonymous callers can reach (ND9). */

const serviceOf = (path = ''): string | undefined => /^\/(orders|stock|payment)(?:\/|$)/.exec(path)?.[1]

/** Whether a path is below one of the services, also after its dot segments are resolved. It need not have a route. */
export function isShopPath(path: string): boolean {
  const service = serviceOf(path)
  return service !== undefined && serviceOf(URL.parse(path, 'http://node')?.pathname) === service
}
