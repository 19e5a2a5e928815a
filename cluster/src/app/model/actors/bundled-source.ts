/** [AP112] Recognizes what bundlers do to the source text of a function. */
import { tokenizer, tokTypes } from 'acorn'

/** The tokens of a function, with its variables numbered in order of appearance. */
export function withoutVariableNames(source: string): string {
  const variables = new Map<string, string>()
  const texts: string[] = []
  try {
    for (const { type, start, end } of tokenizer(source, { ecmaVersion: 'latest' })) {
      const text = source.slice(start, end)
      const isVariable = type === tokTypes.name && texts.at(-1) !== '.' && texts.at(-1) !== '?.'
      if (isVariable && !variables.has(text)) variables.set(text, `#${variables.size}`)
      texts.push((isVariable && variables.get(text)) || text)
    }
  } catch (error) {
    // Without a parser, a division can be mistaken for a regular expression.
    if (error instanceof SyntaxError) return source
    throw error
  }
  return texts.join(' ')
}

/** Whether it starts like `e=>…` or `hold(e,t){…`: with short parameter names, and without spaces. */
export function isMinified(source: string): boolean {
  return /^(?:[\w$]*\((?:[\w$]{1,2}(?:,\S+?)?)?\)|[\w$]{1,2})(?:=>|\{)[^\s}]/.test(source)
}
