/** [ND60] Escapes untrusted text for terminals, logs and line-oriented files. */

const controls = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu

/**
 * Escapes the characters with which text could control a terminal, or break or reorder a line. The escapes are those of
 * JSON, so compact JSON still parses to the same value.
 */
export function printable(text: string): string {
  return text.replace(controls, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Like `printable`, but keeps line feeds and tabs. */
export function printableLines(text: string): string {
  return text.replace(/[^\n\t]+/g, printable)
}

/** For processes without a structured log. */
export function logToStderr(text: string): void {
  process.stderr.write(`${printableLines(text)}\n`)
}
