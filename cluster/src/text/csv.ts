/**
 * How `synod sql` writes text as CSV, and how the import recognizes it. An apostrophe keeps a spreadsheet from evaluating a cell.
 * The cells of other files can begin with an apostrophe too, so the quotes mark the difference: a row with an escape has all its text
 * in quotes, and no other row has needless ones. Other CSV parsers read the same cells with or without those quotes.
 */

/** As databases and R write a missing value. */
export const nullMarkers: readonly string[] = ['NULL', '\\N', 'NA']
/** How a spreadsheet saves a number of 12 digits or more. */
export const abbreviated = /^-?\d([.,]\d{1,5})?E\+(1[1-9]|2\d)$/
export const formulaError = /^#(N\/A|REF!|VALUE!|DIV\/0!|NAME\?|NUM!|NULL!|#{4,})$/
/** Spreadsheets skip leading white space, and some accept the full-width signs. */
const formulaStart = /^(?:[\t\r\n]|[\s\0]*[=+\-@＝＋－＠])/

/** Also true if the text has apostrophes of its own before such a start, so that each escape has one meaning. */
export function needsEscape(text: string): boolean {
  const rest = text.replace(/^'+/, '')
  return formulaStart.test(rest) || formulaError.test(rest) || abbreviated.test(rest)
}

export function looksEscaped(cell: string): boolean {
  return cell.startsWith("'") && needsEscape(cell)
}

/** The quotes also distinguish text from NULL, and preserve the white space around it. */
export function needsQuotes(cell: string): boolean {
  return /^$|^\s|\s$|[",;\t\r\n]/.test(cell) || nullMarkers.includes(cell) || looksEscaped(cell)
}

/** Whether `synod sql` would quote a header, or a row without an escape, in this way. */
export function hasOwnQuotes(cells: readonly string[], quoted: readonly boolean[] = []): boolean {
  return cells.every((cell, at) => cell === '' || needsQuotes(cell) === (quoted[at] === true))
}

/** For each cell of a row, whether it has an escape. Undefined if none has. */
export function escapesIn(cells: readonly string[], quoted: readonly boolean[]): boolean[] | undefined {
  const escapes = cells.map((cell, at) => quoted[at] === true && looksEscaped(cell))
  const isBareText = (cell: string, at: number): boolean =>
    !quoted[at] && cell !== '' && String(Number(cell)) !== cell && !/^-?\d+$/.test(cell)
  return escapes.includes(true) && !cells.some(isBareText) ? escapes : undefined
}
