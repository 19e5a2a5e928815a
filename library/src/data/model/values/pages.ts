/**
 * [VL3] A page is an array with the hidden property `next`, which JSON and `structuredClone` omit. A row lists these cursors apart
 * from its values, so a reader that ignores the list still gets the arrays.
 */
interface PageCursor {
  /** The names and array indexes that lead from the row to the page. */
  readonly path: readonly string[]
  readonly next: string
}

/** The field of a tagged row, or of a collection's row, whose values contain pages. */
export interface StoredCursors {
  readonly pageCursors?: readonly PageCursor[]
}

export function nextOf(array: readonly unknown[]): string | undefined {
  const { next } = array as { readonly next?: unknown }
  return typeof next === 'string' ? next : undefined
}

/** Programs compare and print pages, so the property is not enumerable. */
export function withNext<Page extends readonly unknown[]>(array: Page, next: string | undefined): Page {
  if (next !== undefined) Reflect.defineProperty(array, 'next', { value: next })
  return array
}

export function storedCursors(values: object): StoredCursors {
  const pageCursors: PageCursor[] = []
  const path: (string | number)[] = []
  const visit = (name: string | number, value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    path.push(name)
    if (Array.isArray(value)) {
      const next = nextOf(value)
      if (next !== undefined) pageCursors.push({ path: path.map(String), next })
      for (let at = 0; at < value.length; at++) visit(at, value[at])
    } else for (const field in value) visit(field, value[field as keyof object])
    path.pop()
  }
  for (const name in values) visit(name, values[name as keyof object])
  return pageCursors.length === 0 ? {} : { pageCursors }
}

/** Changes the arrays in `values`. It skips a malformed entry, because a raw write can store one. */
export function restoreCursors<Values>(values: Values, pageCursors: unknown): Values {
  if (!Array.isArray(pageCursors)) return values
  for (const cursor of pageCursors) {
    if (!Array.isArray(cursor?.path) || typeof cursor.next !== 'string') continue
    let part: unknown = values
    for (const name of cursor.path)
      part = typeof name === 'string' && Object.hasOwn(Object(part), name) ? Object(part)[name] : undefined
    if (Array.isArray(part)) withNext(part, cursor.next)
  }
  return values
}
