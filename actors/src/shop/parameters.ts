/** Checks the parameters of the shop's requests: ids, amounts, numbers of rows. */

export const maxIdLength = 128

/** Ids become keys and path segments. */
export function badId(name: string, id: string): string | undefined {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern rejects these characters.
  if (id.length <= maxIdLength && /^[^/\u0000-\u001f\u007f]+$/.test(id)) return undefined
  return `${name} ${JSON.stringify(id.slice(0, 80))} is not an id: 1 to ${maxIdLength} characters, no '/'`
}

export function badAmount(
  name: string,
  amount: number,
  min: number,
  max = Number.MAX_SAFE_INTEGER,
): string | undefined {
  if (Number.isSafeInteger(amount) && amount >= min && amount <= max) return undefined
  return `${name} ${amount}: must be an integer from ${min} to ${max}`
}

/** The most rows of a `batch_init`. */
export const maxRows = 1_000_000

/** With a number of `maxRows`, it is still a short id. */
export const maxPrefixLength = 32

export function badPrefix(prefix: string | undefined): string | undefined {
  if (prefix === undefined || prefix.length <= maxPrefixLength) return prefix && badId('prefix', prefix)
  return `a prefix has at most ${maxPrefixLength} characters`
}
