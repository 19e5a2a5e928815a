/** Formats the health status: the headline and cause, the effect on requests, and remedies as commands to copy. */
import { clusterLine } from '@synod/cluster/config/command.ts'
import type { HealthStatus } from '../overview/overview.ts'
import { colour } from '../program/output.ts'

const paint = { fine: colour.green, warn: colour.yellow, bad: colour.red }

/** `where`: the options with which a command finds the same cluster. */
export function healthLines(
  { level, headline, reason, requests, wayOut, also }: HealthStatus,
  where: readonly string[],
  hasLauncher = true,
): string[] {
  const longest = Math.max(0, ...wayOut.map(({ words }) => words.length))
  const remedies = wayOut.map(({ words, command }) => {
    const [, ...rest] = command.split(' ')
    return `  ${words.padEnd(longest)}  ${clusterLine(...rest, ...where)}`
  })
  return [
    `${paint[level](headline)} ${reason}`,
    ...(requests === undefined ? [] : [withOptions(requests, where, hasLauncher)]),
    ...remedies,
    ...(also === undefined ? [] : [`Also: ${also.join(' ')}`]),
  ]
}

/** Completes the commands that a text suggests in parentheses, so that they reach the same cluster. */
function withOptions(text: string, where: readonly string[], hasLauncher: boolean): string {
  return text.replace(/\(synod ((?:replace|drain|saga|events)\b[^)]*)\)/g, (_, command: string) => {
    // Only a launcher can name and start the new node.
    const name = command.startsWith('replace') && !hasLauncher ? ['NEW_NODE'] : []
    return `(${clusterLine(...command.split(' '), ...name, ...where)})`
  })
}
