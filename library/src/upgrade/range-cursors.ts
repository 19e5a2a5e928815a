/** The cursors of 0.7.0 do not identify their index. Open runs and pages hold them, and 0.7.0 rejects any other form. */
export function headerWithoutIdentity(type: string, index: string): string {
  return `${type}/${index}\0`
}
