/** A client's connections, one per URL: handshakes, reconnection, and the choice of a member for each request. */
import { placement } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { LeaderReports } from '@synod/cluster/client/leader-reports.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { LeaderReport } from '@synod/cluster/node/socket/leaders.ts'
import { assert, type NodeId } from '@synod/runtime/protocol'
import {
  type ClientRequest,
  hello,
  type MemberInfo,
  type MemberResponse,
} from '../../data/groups/remote/client-protocol.ts'
import type { ClockReading } from '../../data/groups/remote/protocol.ts'
import type { Environment } from '../../data/model/environment.ts'
import { AccessDenied } from '../../data/store/access-errors.ts'
import { isSuccessor, type Problem, problemWith } from './handshake.ts'
import { StallDetector } from './stall-detector.ts'

/** One connection. It never reconnects or repeats a request. */
export interface Link {
  readonly isClosed: boolean
  /** [CN30] Grows while a large frame is in transit in either direction. */
  readonly receivedBytes?: number
  /** [GW41] The member's latest report. */
  readonly leaders?: LeaderReport | undefined
  /** Never rejects. [CN31] While responses are arriving, the timeout extends up to `maxWaitMs`. */
  request(
    request: ClientRequest,
    timeoutMs: number,
    span?: CallSpan,
    maxWaitMs?: number,
    /** Replaces the `traceparent` of `span`. */
    context?: string,
  ): Promise<MemberResponse>
  /** Sends the queued requests without waiting for the event loop. */
  flush?(): void
  close(): void
}

export interface PoolPorts {
  readonly urls: readonly string[]
  readonly environment: Environment
  readonly log?: Log
  /** `onReport` is called when `leaders` of the link has changed. */
  dial(url: string, onReport: () => void): Link
}

/** A connection that has passed its handshake. */
export interface Member {
  readonly link: Link
  readonly stalls: StallDetector
  info: MemberInfo
  /** The consecutive handshakes in which it was isolated. */
  isolations: number
  /** The first and the latest failure since its last success. */
  failures?: { readonly firstMs: number; readonly lastMs: number } | undefined
}

/** The result of an endpoint's latest handshake. The link of a member may have closed since then. */
type EndpointState =
  | { readonly phase: 'connecting'; readonly member?: never; readonly problem?: never }
  | { readonly phase: 'accepted'; readonly member: Member; readonly problem?: never }
  | { readonly phase: 'failed'; readonly member?: never; readonly problem: Problem }

interface Endpoint {
  readonly url: string
  link?: Link
  state: EndpointState
  /** The member that it has reached last. */
  node?: NodeId
  /** Ends the pause before the next refresh. */
  wake?: () => void
}

const refreshMs = 1_000
const firstRetryMs = 50
const handshakeTimeoutMs = 5_000
/** How long other members are preferred to one that has failed. */
const avoidMs = 5_000
/** A connection that only fails for this long is replaced, because a load balancer may then choose another member. */
const redialMs = 5_000
/** A shorter outage is normal during a deployment, and is not logged. */
const outageMs = 3_000

export class MemberPool {
  readonly #ports: PoolPorts
  readonly #endpoints: readonly Endpoint[]
  readonly #ready = Promise.withResolvers<void>()
  readonly #leaders = new LeaderReports<Member>()
  readonly #clocks = new Map<string, ClockReading>()
  /** The callers of `confirm`. */
  readonly #confirming = new Set<() => void>()
  #first: MemberInfo | undefined
  #latest: { readonly info: MemberInfo; readonly atMs: number } | undefined
  #logged: 'connected' | 'disconnected' | 'denied' = 'connected'
  #access = new AbortController()
  #isClosed = false

  constructor(ports: PoolPorts) {
    const { urls, environment } = ports
    const start = Math.floor(environment.random() * urls.length)
    this.#ports = ports
    this.#endpoints = [...urls.slice(start), ...urls.slice(0, start)].map(url => ({
      url,
      state: { phase: 'connecting' },
    }))
    for (const endpoint of this.#endpoints) void this.#maintain(endpoint)
  }

  /** Resolves to the first handshake. Throws `AccessDenied` or `Unavailable`. */
  async ready(timeoutMs: number): Promise<MemberInfo> {
    await this.#ready.promise.finally(this.#ports.environment.schedule(timeoutMs, this.#ready.resolve))
    if (this.#first !== undefined) return this.#first
    if (this.#endpoints.some(({ state }) => state.problem?.isDenied)) throw new AccessDenied(this.problems)
    throw this.#unreachable(timeoutMs)
  }

  /** [CN37] Whether the members accept this client in a handshake that starts after this call. Throws `Unavailable`. */
  async confirm(timeoutMs: number): Promise<boolean> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const cancel = this.#ports.environment.schedule(timeoutMs, () => reject(this.#unreachable(timeoutMs)))
    this.#confirming.add(resolve)
    for (const { wake } of this.#endpoints) wake?.()
    await promise.finally(() => {
      cancel()
      this.#confirming.delete(resolve)
    })
    return !this.access.aborted
  }

  #unreachable(timeoutMs: number): Unavailable {
    return new Unavailable(`cannot connect to a member within ${timeoutMs} ms (${this.problems})`)
  }

  /** [CN5] Aborted with `AccessDenied` while no member accepts the token. */
  get access(): AbortSignal {
    return this.#access.signal
  }

  /** The latest successful handshake. */
  get latest(): MemberInfo | undefined {
    return this.#latest?.info
  }

  /** Those that have passed their handshake, and are still open. */
  get connectionCount(): number {
    return this.#endpoints.filter(({ state }) => state.member?.link.isClosed === false).length
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Why the URLs cannot be used. */
  get problems(): string {
    return this.#endpoints.map(({ url, state }) => state.problem?.detail ?? `${url}: no response`).join('; ')
  }

  /** [AP73] The clock of a group, according to the latest handshake that had it. */
  clockReading(group: string): ClockReading | undefined {
    return this.#clocks.get(group)
  }

  /** The members of a group, according to any connected member: one of them may have an outdated map. */
  membersOf(group: string): readonly NodeId[] {
    const groups = this.#connected().flatMap(({ info }) => info.groups)
    const known = groups.length > 0 ? groups : (this.#first?.groups ?? [])
    return [...new Set(known.flatMap(({ name, members }) => (name === group ? members : [])))]
  }

  groupOf(row: string): string | undefined {
    const at = placement(row)
    return this.#first?.groups.find(({ shards }) => shards.some(({ from, to }) => at >= from && at < to))
      ?.name
  }

  /** [CN32] Prefers the leader, which saves a hop. */
  forGroup(group: string | undefined): Member | undefined {
    const healthy = this.#healthy(group)
    if (group === undefined) return healthy[0]
    const leader = this.#leaders.leaderOf(group)
    return (
      healthy.find(({ info }) => info.node === leader) ??
      healthy.find(member => this.#leaders.namedBy(member, group) !== undefined) ??
      healthy.find(({ info }) => info.groups.some(({ name, isLeader }) => isLeader && name === group)) ??
      healthy[0]
    )
  }

  /** The member itself, or any that can forward to it. */
  forNode(node: NodeId, group?: string): Member | undefined {
    const direct = this.#connected().find(({ info }) => info.node === node)
    if (direct !== undefined) return direct
    const healthy = this.#healthy(group)
    return healthy[Math.floor(this.#ports.environment.random() * healthy.length)]
  }

  flush(): void {
    for (const { link } of this.#connected()) link.flush?.()
  }

  /** [CN13, CN32] Whether a member is silent or outdated, while another replica of the group is not. */
  shouldSkip(node: NodeId, group: string): boolean {
    const live = this.#connected().flatMap(member =>
      member.stalls.isSilent || this.#leaders.isOutdated(member, group) ? [] : [member.info],
    )
    if (live.some(info => info.node === node) || !this.#endpoints.some(one => one.node === node)) return false
    return live.some(info => !info.isIsolated && this.membersOf(group).includes(info.node))
  }

  report(member: Member, hasSucceeded: boolean): void {
    if (hasSucceeded) {
      member.failures = undefined
      return
    }
    const lastMs = this.#ports.environment.nowMs()
    member.failures = { firstMs: member.failures?.firstMs ?? lastMs, lastMs }
    if (lastMs - member.failures.firstMs > redialMs) member.link.close()
  }

  close(): void {
    this.#isClosed = true
    for (const { link } of this.#endpoints) link?.close()
    for (const resolve of this.#confirming) resolve()
  }

  /** Also replaces broken connections. */
  #connected(): Member[] {
    for (const { state, wake } of this.#endpoints) if (state.member?.link.isClosed) wake?.()
    return this.#endpoints.flatMap(({ state: { member } }) =>
      member?.link.isClosed === false ? [member] : [],
    )
  }

  /**
   * Those that are not isolated and have no recent failure, or else the one whose failure is the oldest. Silent and outdated
   * members count only if there are no others.
   */
  #healthy(group: string | undefined): Member[] {
    const sinceMs = this.#ports.environment.nowMs() - avoidMs
    const failedMs = ({ failures }: Member): number => failures?.lastMs ?? sinceMs
    const responsive = prefer(this.#connected(), ({ stalls }) => !stalls.isSilent)
    const connected = prefer(
      responsive,
      member => group === undefined || !this.#leaders.isOutdated(member, group),
    )
    const healthy = connected.filter(member => !member.info.isIsolated && failedMs(member) <= sinceMs)
    return healthy.length > 0 ? healthy : connected.sort((a, b) => failedMs(a) - failedMs(b)).slice(0, 1)
  }

  async #maintain(endpoint: Endpoint): Promise<void> {
    const { environment, dial } = this.#ports
    for (let retryMs = firstRetryMs; !this.#isClosed; ) {
      if (endpoint.link?.isClosed !== false)
        endpoint.link = dial(endpoint.url, () => this.#onReport(endpoint))
      const { link } = endpoint
      const askedAt = environment.nowMs()
      const confirming = new Set(this.#confirming)
      const response = await link.request(hello, handshakeTimeoutMs)
      this.#onHandshake(endpoint, link, response)
      const isUsable = endpoint.state.phase === 'accepted'
      const isAccepted = isUsable && response.type === 'member'
      if (isAccepted) this.#recordClocks(response, askedAt)
      if (isAccepted || this.access.aborted) for (const resolve of confirming) resolve()
      if ([...this.#confirming].some(one => !confirming.has(one))) continue
      await new Promise<void>(resolve => {
        endpoint.wake = resolve
        void environment.sleep(isUsable ? refreshMs : retryMs * (0.5 + environment.random())).then(resolve)
      })
      retryMs = isUsable ? firstRetryMs : Math.min(2 * retryMs, refreshMs)
    }
  }

  #recordClocks({ groups, isIsolated }: MemberInfo, askedAt: number): void {
    const receivedAt = this.#ports.environment.nowMs()
    for (const { name, clock } of isIsolated ? [] : groups) {
      const isNewer = askedAt >= (this.#clocks.get(name)?.askedAt ?? askedAt)
      if (clock !== undefined && isNewer) this.#clocks.set(name, { ...clock, askedAt, receivedAt })
    }
  }

  #onHandshake(endpoint: Endpoint, link: Link, response: MemberResponse): void {
    const previous = endpoint.state.member
    assert(link === endpoint.link, 'an endpoint keeps its link during a handshake')
    assert(!this.#isClosed || link.isClosed, 'a closed pool has no open link')
    assert(
      !previous || previous.link === link || previous.link.isClosed,
      'an endpoint has at most one open link',
    )
    // Under load, a refresh can wait behind other requests. The link detects a silent member itself.
    if (response.type === 'noAnswer' && previous?.link.isClosed === false) return
    if (response.type === 'member' && this.#first !== undefined && isSuccessor(response, this.#first)) {
      this.#first = response
      // The predecessor resumes if its successor fails early, and must then receive no repeated commit.
      for (const other of this.#endpoints) if (other !== endpoint) other.link?.close()
    }
    const problem = problemWith(endpoint.url, response, this.#first)
    if (problem === undefined) {
      assert(response.type === 'member', 'only a member passes a handshake')
      const member =
        previous?.link === link
          ? previous
          : { link, info: response, isolations: 0, stalls: this.#stallDetector(endpoint) }
      endpoint.state = { phase: 'accepted', member }
      endpoint.node = response.node
      member.info = response
      member.stalls.onResponse(response)
      member.isolations = response.isIsolated ? member.isolations + 1 : 0
      if (member.isolations * refreshMs >= redialMs) link.close()
      this.#latest = { info: response, atMs: this.#ports.environment.nowMs() }
      this.#first ??= response
      this.#ready.resolve()
    } else {
      endpoint.state = { phase: 'failed', problem }
      link.close()
    }
    if (endpoint.state.member !== previous) {
      if (previous !== undefined) this.#leaders.update(previous, undefined)
      this.#onReport(endpoint)
    }
    const problems = this.#endpoints.map(({ state }) => state.problem)
    // A signal keeps its first reason, but the remedy changes, as when a token has been enabled.
    if (this.access.aborted) this.#access = new AbortController()
    if (!problems.includes(undefined) && problems.some(problem => problem?.isDenied)) {
      this.#access.abort(new AccessDenied(`${this.problems}; no changes were applied`))
      this.#ready.resolve()
    }
    this.#logState()
  }

  /** [CN33] A report counts only after the handshake of its connection (CN4). */
  #onReport({ state: { member: reporter } }: Endpoint): void {
    if (reporter === undefined) return
    for (const [group, previous] of this.#leaders.update(reporter, reporter.link.leaders)) {
      const leader = this.#leaders.leaderOf(group)
      if (previous === undefined || previous === leader) continue
      for (const member of this.#connected()) {
        const { node } = member.info
        if (node === leader) member.failures = undefined
        else if (this.#leaders.mustLeave(member, node, { group, previous })) member.stalls.abandon(group)
      }
    }
  }

  #stallDetector(endpoint: Endpoint): StallDetector {
    return new StallDetector({
      environment: this.#ports.environment,
      probe: () => {
        for (const { state, wake } of this.#endpoints) if (state.phase === 'accepted') wake?.()
      },
      isIsolated: () => endpoint.state.member?.info.isIsolated === true,
      receivedBytes: () => endpoint.link?.receivedBytes,
      hasAlternative: sinceMs =>
        this.#connected().some(
          one => one !== endpoint.state.member && !one.info.isIsolated && one.stalls.heardMs >= sinceMs,
        ),
    })
  }

  /** [CN11] A worker has no caller that would see the error. */
  #logState(): void {
    const { log, environment } = this.#ports
    if (log === undefined || this.#latest === undefined || this.#isClosed) return
    const isDown =
      this.#endpoints.every(({ state }) => state.phase === 'failed') &&
      environment.nowMs() - this.#latest.atMs > outageMs
    const connection = isDown ? 'disconnected' : 'connected'
    const state = this.access.aborted ? 'denied' : connection
    if (state === this.#logged) return
    this.#logged = state
    if (state === 'denied') log('error', `the cluster rejects this client (${this.problems})`)
    else if (isDown) log('warn', `no member is reachable; reconnecting (${this.problems})`)
    else log('info', 'reconnected to the cluster')
  }
}

/** The members that pass the test, or all if none does. */
function prefer(members: Member[], test: (member: Member) => boolean): Member[] {
  const preferred = members.filter(test)
  return preferred.length > 0 ? preferred : members
}
