/** The path of a request as recordings have it: with its keys, but without its query and its values. */

/** Parameters that name something. All others are values, such as `:amount`. */
const isName = /^:(\w+_id|keyspace|key|id|prefix)$/

type Form = readonly { readonly at: number; readonly name: string }[]

/** The values in the paths of a route. There are as many as routes. */
const forms = new Map<string, Form>()

/** `url`: as it was sent, with or without its host. */
export function recordedPath(route: string, url: string): string {
  const begin = url.startsWith('/') ? 0 : url.indexOf('/', url.indexOf('//') + 2)
  const end = url.indexOf('?', begin)
  const path = end < 0 ? url.slice(begin) : url.slice(begin, end)
  const values = forms.get(route) ?? learn(route)
  if (values.length === 0) return path
  const parts = path.split('/')
  for (const { at, name } of values) parts[at] = name
  return parts.join('/')
}

function learn(route: string): Form {
  const parts = route.slice(route.indexOf(' ') + 1).split('/')
  const values = parts.flatMap((name, at) =>
    name.startsWith(':') && !isName.test(name) ? [{ at, name }] : [],
  )
  forms.set(route, values)
  return values
}
