/**
 * Proves properties of a running cluster from its data. It looks at all replicas and all rows while nothing moves. If
 * something moves, it looks again until the time is up. Then the open findings stay `unknown`, with the reason.
 */
import { shopKeyspaces } from '@synod/actors'
import { errorMessage } from '@synod/runtime/errors'
import { askingOnce } from './answering.ts'
import { checkConservation } from './conservation.ts'
import { type CheckVerdict, type Finding, worst } from './finding.ts'
import { checkLocks } from './locks.ts'
import { checkLogs, checkReplicas, compareStates } from './replicas.ts'
import { checkReadings, checkRows, type Reading, readKeyspace } from './shop-data.ts'
import {
  auditGroups,
  type Cluster,
  lookAtLogs,
  movedBetween,
  type Positions,
  positions,
  shardMap,
} from './snapshot.ts'

export interface VerifyOptions {
  /** How long to wait until the cluster is at rest. */
  readonly patienceMs: number
  /** Whether to read every row of the shop as a client as well. */
  readonly rows: boolean
  /** For how long the caller has seen nothing move, and the same leaders. */
  readonly stillForMs?: number
  readonly onLook?: (text: string) => void
  /** Judges one consistent cut of a cluster that does not come to rest. */
  readonly judgeCut?: () => Promise<readonly Finding[]>
}
export interface Verification {
  readonly verdict: CheckVerdict
  readonly findings: readonly Finding[]
  readonly looks: number
  readonly tookMs: number
}

/** The pause between two looks. */
const pauseMs = 400
/** After so many looks in a row at which something had moved, a cluster is busy. */
const busyLooks = 5

export async function verifyCluster(cluster: Cluster, options: VerifyOptions): Promise<Verification> {
  const began = performance.now()
  const first = await shardMap(askingOnce(cluster))
  const keyspaces = options.rows ? shopKeyspaces.filter(keyspace => keyspace in first.keyspaces) : []
  const rest = new Rest(options.stillForMs)
  let busy = 0
  for (let looks = 1; ; looks++) {
    const asked = askingOnce(cluster)
    const before = await positions(asked)
    const isStill = rest.observe(before)
    busy = isStill ? 0 : busy + 1
    if (busy === busyLooks && options.judgeCut !== undefined) {
      const findings = await lookUnderTraffic(asked, options.judgeCut)
      return { verdict: worst(findings), findings, looks, tookMs: performance.now() - began }
    }
    const late = performance.now() - began > options.patienceMs
    // On a busy cluster, a first look would be useless, so it waits for a still one. When the time is up, any look is
    // better than none.
    let findings = isStill || late ? await look(asked, keyspaces, before, rest) : undefined
    // A scan that outlasts the pauses between commands would never succeed.
    const isOutOfTime = !late && performance.now() - began > options.patienceMs
    if (isOutOfTime && findings && worst(findings) === 'unknown' && options.judgeCut !== undefined) {
      const compared = findings.find(({ check, verdict }) => check === 'replicas' && verdict === 'ok')
      if (!rest.observe(await positions(asked))) {
        findings = compared
          ? [compared, ...(await options.judgeCut())]
          : await lookUnderTraffic(asked, options.judgeCut)
      }
    }
    const verdict = findings === undefined ? 'unknown' : worst(findings)
    if (findings !== undefined && (verdict !== 'unknown' || late)) {
      return { verdict, findings, looks, tookMs: performance.now() - began }
    }
    options.onLook?.(
      findings?.find(finding => finding.verdict === 'unknown')?.detail ?? 'requests are still in progress',
    )
    await new Promise(resolve => setTimeout(resolve, pauseMs))
  }
}

/**
 * Busy replicas are rarely at the same slot, and a backup reads only one of them. So they are compared at an
 * agreed slot.
 */
async function lookUnderTraffic(
  cluster: Cluster,
  judgeCut: () => Promise<readonly Finding[]>,
): Promise<Finding[]> {
  const map = await shardMap(cluster)
  const states = await compareStates(cluster, map)
  const replicas = states.verdict === 'unknown' ? checkLogs(await lookAtLogs(cluster, map)) : states
  // A backup of a corrupt replica can fail, which must not hide the mismatch.
  return replicas.verdict === 'violated' ? [replicas] : [replicas, ...(await judgeCut())]
}

async function look(
  cluster: Cluster,
  keyspaces: readonly string[],
  before: Positions,
  rest: Rest,
): Promise<Finding[]> {
  const map = await shardMap(cluster)
  const views = await auditGroups(cluster, map)
  const moved = movedBetween(before, views, await positions(cluster))
  // An old map may lack a group.
  const ahead = views.find(({ audits }) => audits.some(({ audit }) => (audit?.epoch ?? 0) > map.epoch))
  if (ahead !== undefined) moved.push(`${ahead.group} has a newer shard map`)
  const stillForMs = moved.length > 0 ? 0 : rest.stillForMs()
  const locks = checkLocks(views, stillForMs)
  // A prepared transaction may already be decided elsewhere. Until it is finished here, the sums do not match.
  const underWay = locks.verdict === 'ok' ? moved : [...moved, locks.detail]
  const findings = [checkReplicas(views), checkConservation(views, underWay, map.ended?.tallies), locks]
  // There are many rows, so they are read only once everything else is settled.
  if (keyspaces.length === 0 || worst(findings) !== 'ok') return findings
  const readings = await readAll(cluster, keyspaces)
  if ('check' in readings) return [...findings, readings]
  const meanwhile = movedBetween(before, views, await positions(cluster))
  return [...findings, checkRows(readings), checkReadings(readings, views, meanwhile)]
}

async function readAll(cluster: Cluster, keyspaces: readonly string[]): Promise<Reading[] | Finding> {
  try {
    return await Promise.all(keyspaces.map(keyspace => readKeyspace(cluster, keyspace)))
  } catch (error) {
    const detail = `the rows cannot be read: ${errorMessage(error)}`
    return { check: 'rows', verdict: 'unknown', detail }
  }
}

/** How long no group has taken a command, or changed its leader. */
class Rest {
  #last = ''
  #since = 0
  #beforeMs: number

  /** `beforeMs`: for how long nothing had moved before the first call. */
  constructor(beforeMs = 0) {
    this.#beforeMs = beforeMs
  }

  /** Returns whether nothing has moved since the last call. */
  observe(now: Positions): boolean {
    const text = JSON.stringify([...now].sort())
    if (text === this.#last) return true
    this.#last = text
    this.#since = performance.now() - this.#beforeMs
    this.#beforeMs = 0
    return false
  }

  stillForMs(): number {
    return performance.now() - this.#since
  }
}
