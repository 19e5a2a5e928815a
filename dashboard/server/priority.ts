/** On a busy machine, the nodes get CPU time before the dashboard and its build. */
import { constants, getPriority, setPriority } from 'node:os'

/** Keeps a priority that is already lower, as under `nice -n 19`: only a privileged process may raise it. */
export function lowerPriority(pid: number): void {
  setPriority(pid, Math.max(getPriority(pid), constants.priority.PRIORITY_BELOW_NORMAL))
}
