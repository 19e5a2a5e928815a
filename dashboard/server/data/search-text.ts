/** Interprets the text of a search, which is often pasted. The literal text comes first, so that every key can be found. */

/** A trace shows a key after its keyspace or type, as in `orders/7` and `wallets ann`. */
export function prefixCandidates(text: string, source: string): readonly string[] {
  const start = text.trimStart()
  const isQualified = start.startsWith(`${source}/`) || start.startsWith(`${source} `)
  const key = isQualified ? start.slice(source.length + 1) : text
  return [text, text.trim(), key, key.trim()]
}

/** Reads a page of the first candidate that has matches. Its first page decides, so that all pages agree. */
export async function searchFirst<
  Page extends { readonly keys: readonly unknown[]; readonly next?: string | undefined },
>(
  candidates: readonly string[],
  after: string | undefined,
  read: (text: string, after?: string) => Promise<Page>,
): Promise<Page> {
  const texts = [...new Set(candidates)]
  const last = texts.pop() ?? ''
  for (const text of texts) {
    const page = await read(text)
    if (page.keys.length > 0 || page.next !== undefined) return after === undefined ? page : read(text, after)
  }
  return read(last, after)
}
