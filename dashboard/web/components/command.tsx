/** The command that does the same as a control beside it. */
import { type ReactNode, useState } from 'react'
import { useView } from '../feed/index.ts'

/** Makes a command such as `cluster fault reset` a line to paste into a shell. */
export function useCommandLine(): (command: string) => string {
  const { value } = useView('commandLine')
  return command =>
    `${value?.before ?? 'cluster'} ${command.replace(/^cluster /, '')} ${value?.after ?? ''}`.trim()
}

interface Props {
  /** As for `useCommandLine`. */
  readonly command: string
  /** Quoted arguments with stored text, which must not be taken for options. */
  readonly operands?: string
}

export function Command({ command, operands = '' }: Props): ReactNode {
  const lineOf = useCommandLine()
  const line = /(^|[ '])-/.test(operands)
    ? `${lineOf(command)} -- ${operands}`
    : lineOf(`${command} ${operands}`.trim())
  const [words, ...where] = line.split(/ (?=--data )/)
  const [copied, setCopied] = useState<string>()
  // A browser offers it only to pages that came safely.
  const { clipboard } = navigator as { readonly clipboard?: Clipboard }
  const copy = async () => {
    await clipboard?.writeText(line)
    setCopied(line)
  }
  return (
    <span className="flex items-baseline gap-3">
      <code className="min-w-0 font-code text-ink2 leading-4 [overflow-wrap:anywhere]">
        {/* The folder stays in one piece if the line has to break. */}
        {words} <span className="inline-block">{where.join(' ')}</span>
      </code>
      {clipboard !== undefined && (
        <button
          type="button"
          className="shrink-0 text-ink3 text-label hover:text-ink"
          onClick={() => void copy()}
        >
          <span aria-live="polite">{copied === line ? 'copied' : 'copy'}</span>
        </button>
      )}
    </span>
  )
}
