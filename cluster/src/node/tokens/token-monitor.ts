/** Warnings and metrics for tokens that expire or are disabled. It has no clock: times are Unix milliseconds. */
import type { DisabledToken, TokenTable } from '@synod/actors'
import type { Log } from '../logging/log.ts'
import { gauge, type Metric } from '../metrics/metric.ts'

const dayMs = 86_400_000
const maxNoticeMs = 14 * dayMs

/** It ends a day after the expiry, because a token that is no longer used is not a problem. */
export function isExpiring({ createdMs, expiresMs }: DisabledToken, nowMs: number): boolean {
  if (expiresMs === undefined) return false
  const noticeMs = Math.min(maxNoticeMs, (expiresMs - createdMs) / 3)
  return nowMs >= expiresMs - noticeMs && nowMs < expiresMs + dayMs
}

export function tokenMetrics({ tokens, disabled = [] }: TokenTable, nowMs: number): readonly Metric[] {
  const limited = tokens.filter(({ expiresMs }) => expiresMs !== undefined)
  return [
    gauge(
      'synod_token_expiry_timestamp_seconds',
      'Unix time at which a named token expires',
      limited.map(({ name, expiresMs = 0 }) => ({ labels: { token: name }, value: expiresMs / 1_000 })),
    ),
    gauge(
      'synod_token_expiring',
      '1 if a named token expires soon, or expired within the last day',
      limited.map(token => ({ labels: { token: token.name }, value: Number(isExpiring(token, nowMs)) })),
    ),
    gauge('synod_tokens_disabled', 'Restored tokens that are neither enabled nor revoked', disabled.length),
  ]
}

export class ExpiryWarnings {
  readonly #log: Log
  /** When each current warning was last logged. */
  #loggedMs = new Map<string, number>()

  constructor(log: Log) {
    this.#log = log
  }

  /** Logs each warning once a day. */
  check({ tokens }: TokenTable, nowMs: number): void {
    const earlier = this.#loggedMs
    this.#loggedMs = new Map()
    for (const { name, expiresMs = 0 } of tokens.filter(token => isExpiring(token, nowMs))) {
      const expiresAt = new Date(expiresMs).toISOString()
      const tense = nowMs < expiresMs ? 'expires' : 'expired'
      const message = `token ${name} ${tense} at ${expiresAt}: deploy a new token, and revoke this one`
      const lastMs = earlier.get(message)
      const isDue = lastMs === undefined || nowMs - lastMs >= dayMs
      if (isDue) this.#log('warn', message, { tokenName: name, expiresAt })
      this.#loggedMs.set(message, isDue ? nowMs : lastMs)
    }
  }
}
