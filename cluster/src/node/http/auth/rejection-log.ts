/** Counts the requests that get 401 or 403, and audits them at a bounded rate, so that a flood cannot rotate the log. */
import type { IncomingMessage } from 'node:http'
import { principalOf, withoutTokens } from '../../gateway/principal.ts'
import type { Log } from '../../logging/log.ts'
import { counter, type Metric } from '../../metrics/metric.ts'

const reasons = ['missing', 'invalid', 'expired', 'disabled', 'forbidden', 'origin'] as const
export type RejectionReason = (typeof reasons)[number]

export interface RejectedResponse {
  readonly status: number
  readonly detail?: string | undefined
  /** Default: `invalid` for 401, and `forbidden` for 403. */
  readonly reason?: RejectionReason
  /** Of a token that is known, but not valid. */
  readonly tokenName?: string | undefined
}

/** The rejections with one reason and token, so that a flood hides no others. Times are monotonic. */
interface Series {
  /** Each entry postpones this by `maxDelayMs`, so the distance from now measures how many were written recently. */
  idleAtMs: number
  /** Set while entries are held back. */
  timer: NodeJS.Timeout | undefined
  count: number
  /** The fields of the latest rejection. */
  latest: Readonly<Record<string, unknown>>
}

/** So many entries of a series are written without a delay. */
const burst = 10
const firstDelayMs = 10_000
const maxDelayMs = 3_600_000
/** Further tokens share one series per reason. */
const maxSeries = 32
const maxFieldLength = 200

export class RejectionLog {
  readonly #log: Log | undefined
  readonly #series = new Map<string, Series>()
  readonly #byReason = new Map<RejectionReason, number>(reasons.map(reason => [reason, 0]))
  readonly #byToken = new Map<string, number>()
  readonly #tokenNames: () => ReadonlySet<string>

  constructor(tokenNames: () => ReadonlySet<string>, log?: Log) {
    this.#tokenNames = tokenNames
    this.#log = log
  }

  /** Ignores other statuses than 401 and 403. */
  record(request: IncomingMessage, response: RejectedResponse): void {
    const { status } = response
    if (status !== 401 && status !== 403) return
    const principal = principalOf(request)
    const { reason = status === 401 ? 'invalid' : 'forbidden' } = response
    const { tokenName = principal?.name, detail = principal?.missingPermission } = response
    this.#byReason.set(reason, (this.#byReason.get(reason) ?? 0) + 1)
    if (tokenName !== undefined) this.#countToken(tokenName)
    const series = this.#seriesOf(reason, tokenName)
    const forwardedFor = request.headers['x-forwarded-for']
    series.count += 1
    series.latest = {
      action: withoutTokens(`${request.method} ${auditedPath(request)}`, maxFieldLength),
      tokenName,
      address: request.socket.remoteAddress,
      forwardedFor: forwardedFor && withoutTokens(String(forwardedFor), maxFieldLength),
      status,
      reason,
      detail: detail && withoutTokens(detail, maxFieldLength),
    }
    if (series.timer === undefined) this.#writeAndBackOff(series)
  }

  /** Writes the entries that are held back. */
  flush(): void {
    for (const series of this.#series.values()) this.#write(series)
  }

  metrics(): readonly Metric[] {
    return [
      counter(
        'synod_auth_rejections_total',
        'Requests rejected with 401 or 403, including those on client sockets',
        Array.from(this.#byReason, ([reason, value]) => ({ labels: { reason }, value })),
      ),
      counter(
        'synod_token_rejections_total',
        'Rejected requests of a named token',
        Array.from(this.#tokenNames(), token => ({
          labels: { token },
          value: this.#byToken.get(token) ?? 0,
        })),
      ),
    ]
  }

  #countToken(name: string): void {
    const names = this.#tokenNames()
    if (!names.has(name)) return
    const count = this.#byToken.get(name) ?? 0
    if (count === 0)
      for (const other of this.#byToken.keys()) if (!names.has(other)) this.#byToken.delete(other)
    this.#byToken.set(name, count + 1)
  }

  #seriesOf(reason: RejectionReason, tokenName = ''): Series {
    const own = `${reason} ${tokenName}`
    const existing = this.#series.get(own)
    if (existing !== undefined) return existing
    const nowMs = performance.now()
    for (const [key, { idleAtMs }] of this.#series) if (idleAtMs <= nowMs) this.#series.delete(key)
    const key = this.#series.size < maxSeries ? own : reason
    const series = this.#series.get(key) ?? { idleAtMs: 0, timer: undefined, count: 0, latest: {} }
    this.#series.set(key, series)
    return series
  }

  #writeAndBackOff(series: Series): void {
    if (!this.#write(series)) return
    const nowMs = performance.now()
    series.idleAtMs = Math.max(series.idleAtMs, nowMs) + maxDelayMs
    const excess = Math.round((series.idleAtMs - nowMs) / maxDelayMs) - burst
    if (excess < 0) return
    const delayMs = Math.min(firstDelayMs * 2 ** excess, maxDelayMs)
    series.timer = setTimeout(() => this.#writeAndBackOff(series), delayMs).unref()
  }

  /** Returns false if there was nothing to write. */
  #write(series: Series): boolean {
    const { count, latest, timer } = series
    clearTimeout(timer)
    series.timer = undefined
    series.count = 0
    if (count > 0) this.#log?.('warn', 'request rejected', { ...latest, count })
    return count > 0
  }
}

/** A query may hold a sign-in link, and the rest of a data path holds keys. */
function auditedPath({ url = '/' }: IncomingMessage): string {
  const [path = ''] = url.split('?', 1)
  return /^\/(admin|api)\//.test(path) ? path : path.split('/', 3).join('/')
}
