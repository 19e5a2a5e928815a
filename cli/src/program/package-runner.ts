/**
 * Ends a command with the npx, npm or pnpm that started it. To a user they are one command, but they do not pass every
 * signal on: npx gives SIGTERM to a shell only, and nothing survives SIGKILL. Shells and services above them do not
 * count, because a command may outlive those (`&`, `nohup`).
 */

import { isIgnored } from '@synod/cluster/process/hangup.ts'
import { commandOf } from '@synod/cluster/process/port-holder.ts'
import { isAlive, type ProcessId, parentOf, processId } from '@synod/cluster/process/process-id.ts'

/** A look reads two small files of `/proc` for each process above this one. */
const lookMs = 1000

/** The command gets the signal that its runner did not pass on. */
export function endWithRunner(): void {
  const runners = runnersAbove(process.ppid)
  const look = () => {
    if (runners.every(isAlive)) return
    clearInterval(looking)
    process.kill(process.pid, 'SIGTERM')
  }
  const looking = runners.length === 0 ? undefined : setInterval(look, lookMs)
  looking?.unref()
  // With its terminal, the runner ends, too, even under `nohup`.
  if (isIgnored('SIGHUP')) process.on('SIGHUP', () => clearInterval(looking))
}

/** The package runners above a command, and the shells between them. Empty without `/proc`. */
export function runnersAbove(
  parent: number,
  above: (pid: number) => number = parentOf,
  command: (pid: number) => string = commandOf,
): ProcessId[] {
  const pids: number[] = []
  let runners = 0
  for (let pid = parent; pid > 0; pid = above(pid)) {
    const line = command(pid)
    if (isRunner(line)) runners = pids.push(pid)
    else if (isScript(line)) pids.push(pid)
    else break
  }
  return pids.slice(0, runners).map(processId)
}

/** `npm exec …`, `/usr/bin/pnpm …`, `node /usr/lib/pnpm.cjs …`. */
function isRunner(line: string): boolean {
  const words = line.split(' ', 2)
  return words.some(word => /^(.*\/)?(p?np[mx]|yarn|bunx?|corepack)(-cli)?(\.[cm]?js)?$/.test(word))
}

/** The shell in which a runner runs a script. What the script leaves in the background goes on without it. */
function isScript(line: string): boolean {
  return /^\S*sh (-\w+ )*-\w*c /.test(line) && !/(?<![&>])&(?![&>\d])|\b(nohup|setsid)\b/.test(line)
}
