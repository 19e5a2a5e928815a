/** A cursor from below cluster version 8 does not identify its index. Open runs and stored pages can hold one. */
export function headerWithoutIdentity(type: string, index: string): string {
  return `${type}/${index}\0`
}
