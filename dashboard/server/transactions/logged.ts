/** The groups and the attempts of transactions that ended lately, from the newest slots of the logs. */
import { answered, askAll, type FoundCluster } from '@synod/cli'

export interface Logged {
  /** The coordinator first. */
  readonly groups: readonly string[]
  readonly attempt: number
}

interface Attempt {
  readonly tx: string
  readonly attempt: number
}
/** As far as it is needed here; the log holds other commands, too. */
interface Command extends Partial<Attempt> {
  readonly type: string
  readonly commit?: readonly Attempt[]
  readonly abort?: readonly Attempt[]
}
interface Log {
  readonly slots: readonly { readonly commands: readonly Command[] }[]
}

const newestSlots = 24

export async function loggedIn(
  found: FoundCluster,
  groups: readonly { readonly group: string; readonly leader: string | null }[],
): Promise<ReadonlyMap<string, Logged>> {
  const logs = await Promise.all(
    groups.map(async ({ group, leader }) => {
      const nodes = found.nodes.filter(({ id }) => id === leader)
      const told = await askAll<Log>({ ...found, nodes }, `/log/${group}?limit=${newestSlots}&values=false`)
      return { group, log: answered(told)[0]?.answer }
    }),
  )
  const logged = new Map<string, Logged>()
  for (const { group, log } of logs) {
    for (const { commands } of log?.slots ?? []) for (const command of commands) note(logged, group, command)
  }
  return logged
}

/** `forget` and `assign` say nothing about a transaction that just ended. */
function note(
  logged: Map<string, Logged>,
  group: string,
  { type, tx, attempt, commit, abort }: Command,
): void {
  const coordinates = type === 'execute' || type === 'decide' || type === 'refuse'
  const own = tx === undefined || attempt === undefined ? [] : [{ tx, attempt }]
  for (const one of type === 'finish' ? [...(commit ?? []), ...(abort ?? [])] : own) {
    const known = logged.get(one.tx)
    const others = known?.groups.filter(other => other !== group) ?? []
    logged.set(one.tx, {
      groups: coordinates ? [group, ...others] : [...others, group],
      attempt: Math.max(known?.attempt ?? 1, one.attempt),
    })
  }
}
