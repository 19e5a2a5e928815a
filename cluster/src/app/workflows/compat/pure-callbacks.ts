/**
 * Infers from its source text whether a callback only converts a value, for workflows that use `Promise.race` (WF18).
 * The inference is frozen, because each change alters which `receive` gets a signal. `ctx.race` does not depend on it.
 */
const harmless = [
  // Literals and comments come first, because they can contain anything.
  /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|(?<![\w$)\]])`[^`$]*(?:\$\{[\w$.]*\}[^`$]*)*`|(?<=[(,]\s*)\/(?![/*])(?:\\.|[^/\\\n])+\/|\/\/.*|\/\*[\s\S]*?\*\//g,
  /^(?:async\s*)?(?:function\b[\w$\s]*)?\(|\b(?:const|let|var)\b\s*(?:[\w$]+|[{[][\w$\s,:]*[}\]])\s*=|=>|[=!]==?|(?<![<>])[<>]=/g,
  /(?<![.$])\b(?:if|return|String|Number|Boolean|BigInt|parseInt|parseFloat|Math\.\w+|Object\.(?:keys|values|entries))\s*\(/g,
  /\bnew\s+(?:[\w$]+\.)?(?:Date|URL|Set|Map|Impossible|\w*Error)\s*\(/g,
  /\.(?:trim(?:Start|End)?|to(?:LowerCase|UpperCase|String|ISOString|Fixed)|startsWith|endsWith|parse|safeParse|stringify|split|slice|substring|replace|replaceAll|includes|indexOf|at|join(?=\(;?\))|concat|isArray|getTime)\s*\(/g,
]

export function isPureCallback(callback: unknown): boolean {
  if ([undefined, null, String, Number, Boolean, JSON.parse].includes(callback as never)) return true
  const rest = harmless.reduce((source, pattern) => source.replace(pattern, ';'), String(callback))
  return !/=|\+\+|--|\b(?:delete|new)\b|\[native code\]|[\w$)\]./]\s*[(`]/.test(rest)
}
