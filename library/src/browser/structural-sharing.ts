/** Keeps the identity of the unchanged parts of a result, so that memoized components do not render again (LQ21). */

type Container = Record<string, unknown>

/** Returns a value that equals `next`, and reuses the equal parts of `previous`. It changes neither. */
export function share(previous: unknown, next: unknown): unknown {
  if (previous === next) return next
  if (previous instanceof Date && next instanceof Date) return +previous === +next ? previous : next
  if (Array.isArray(previous) && Array.isArray(next)) return shareItems(previous, next)
  if (!isPlain(previous) || !isPlain(next)) return next
  const before = Object.entries(previous)
  const fields = Object.entries(next).map(([name, field]) => [name, share(previous[name], field)] as const)
  const isSame =
    before.length === fields.length &&
    fields.every(([name, field], at) => before[at]?.[0] === name && Object.is(previous[name], field))
  return isSame ? previous : Object.fromEntries(fields)
}

type Page = readonly unknown[] & { readonly next?: string }

function shareItems(previous: Page, next: Page): Page {
  const byIdentity = new Map(Array.from(previous, item => [identityOf(item), item]))
  const items = next.map((item, at) => {
    const identity = identityOf(item)
    const isInPlace = identity === identityOf(previous[at])
    return share(isInPlace ? previous[at] : (byIdentity.get(identity) ?? previous[at]), item)
  })
  const isSame = previous.length === items.length && items.every((item, at) => Object.is(item, previous[at]))
  if (isSame && previous.next === next.next) return previous
  return 'next' in next ? Object.defineProperty(items, 'next', { value: next.next }) : items
}

/** Finds a row that has moved. A wrong match only shares less. */
function identityOf(item: unknown, depth = 2): string {
  if (!isPlain(item) && !Array.isArray(item)) return typeof item === 'object' ? '' : String(item)
  const { key, id = key } = item as Container
  return depth === 0
    ? ''
    : (id === undefined ? Object.values(item) : [id]).map(part => identityOf(part, depth - 1)).join()
}

function isPlain(value: unknown): value is Container {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
}
