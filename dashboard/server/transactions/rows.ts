/** From what the nodes tell to the rows of a table: each transaction once, with its groups, its age and its reason. */
import { nameOfKeys } from './names.ts'
import type { LeaderTransactions, Open, TransactionsNow } from './read.ts'

/** `works`: it may still be given up. `prepared`: the group has promised its share, and holds locks. */
export type GroupPhase = 'works' | 'prepared'

export interface TransactionRow {
  readonly state: 'inDoubt' | 'underWay'
  readonly title: string
  /** The coordinator first. */
  readonly groups: Readonly<Record<string, GroupPhase>>
  readonly beganMs: number
  readonly tries: number
  readonly why: string
}

/** Leaders are replaced within milliseconds, and decide at once. */
export const doubtMs = 1_000

type Running = LeaderTransactions['running'][number]
type Waiting = LeaderTransactions['waiting'][number]
type Doubt = LeaderTransactions['inDoubt'][number] & { readonly group: string }

/** By transaction, the oldest first. */
export function openRows(snapshot: TransactionsNow): Map<string, TransactionRow> {
  const { leaders } = snapshot
  const running = new Map(leaders.flatMap(one => one.running.map(run => [run.tx, run] as const)))
  const waiting = new Map(leaders.flatMap(one => one.waiting.map(wait => [wait.tx, wait] as const)))
  const decided = new Set(leaders.flatMap(one => one.unfinished.map(({ tx }) => tx)))
  const prepared = leaders.flatMap(({ group, inDoubt }) =>
    inDoubt.map((doubt): Doubt => ({ ...doubt, group })),
  )
  const doubts = Map.groupBy(
    prepared.filter(({ tx }) => !decided.has(tx)),
    ({ tx }) => tx,
  )
  const open = new Map(snapshot.open.map(one => [one.tx, one]))
  const all = [...new Set([...open.keys(), ...running.keys(), ...doubts.keys()])]
  const rows = all.map(tx => {
    const known = { open: open.get(tx), running: running.get(tx), waiting: waiting.get(tx) }
    return [tx, openRow(snapshot, known, doubts.get(tx) ?? [])] as const
  })
  return new Map(rows.sort(([, one], [, other]) => one.beganMs - other.beganMs))
}

interface Known {
  readonly open: Open | undefined
  readonly running: Running | undefined
  readonly waiting: Waiting | undefined
}

function openRow(snapshot: TransactionsNow, known: Known, doubts: readonly Doubt[]): TransactionRow {
  const { open, running } = known
  const groups = open?.groups ?? running?.groups ?? doubts[0]?.participants ?? []
  const keys = open?.keys ?? running?.keys ?? doubts[0]?.keys ?? []
  const promised = new Set([...(running?.votes ?? []), ...doubts.map(({ group }) => group)])
  const ageMs = Math.max(open?.ageMs ?? 0, running?.ranMs ?? 0, ...doubts.map(({ preparedMs }) => preparedMs))
  const [coordinator = ''] = groups
  const isLed = snapshot.groups.some(({ group, leader }) => group === coordinator && leader !== null)
  const isInDoubt = doubts.length > 0 && (!isLed || ageMs >= doubtMs)
  return {
    state: isInDoubt ? 'inDoubt' : 'underWay',
    title: nameOfKeys(keys, groups),
    groups: Object.fromEntries(groups.map(group => [group, promised.has(group) ? 'prepared' : 'works'])),
    beganMs: Math.round(snapshot.atMs - ageMs),
    tries: Math.max(1, running?.attempt ?? 1, ...doubts.map(({ attempt }) => attempt)),
    why:
      isInDoubt && !isLed ? `coordinator ${coordinator} has no leader` : whyOpen(known, coordinator, isLed),
  }
}

function whyOpen({ open, running, waiting }: Known, coordinator: string, isLed: boolean): string {
  if (!isLed) return `waiting for ${coordinator} to elect a leader`
  if (waiting !== undefined) return `waiting for ${waiting.items[0] ?? 'a lock'}`
  switch (running?.phase) {
    case 'waiting':
      return 'waiting for locks'
    case 'preparing': {
      const missing = running.groups.slice(1).filter(group => !running.votes.includes(group))
      return missing.length === 0
        ? `${coordinator} is deciding`
        : `waiting for ${missing.join(' and ')} to vote`
    }
    case 'proposed':
      return `${coordinator} is logging the decision`
    case 'closing':
    case 'backoff':
      return 'wounded by an older transaction; retrying'
    default:
      return open === undefined
        ? `waiting for the decision from ${coordinator}`
        : `in transit to ${open.target ?? coordinator}`
  }
}
