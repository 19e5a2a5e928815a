/** [HD11] How often a writer renews its claim, and how long other processes wait before they take it for silent. */
import type { BackupSettings } from '../../config/config.ts'

type Settings = Pick<BackupSettings, 'momentsMs' | 'leaseMs'>

export const waitPollMs = 500
/** A read that took longer may have spanned an outage, in which the writer could not show progress either. */
export const maxSilencePerReadMs = 3 * waitPollMs
/** [HD29] In timeouts of the writer: how long a process must observe no progress before it claims. */
export const silenceFactors = {
  /** Early enough for the other processes to see the announcement before they claim. */
  announce: 0.5,
  claim: 1,
  /** The end of a restore can block its process for seconds, so a former writer waits longer. */
  reclaim: 2,
  afterSurvivor: 3,
} as const
/** Well below the time for which a start waits for a handover. */
export const maxHandoverBackoffMs = 300_000

const maxIntervalMs = 30_000
/** A restore point follows its interval by up to a tick. */
const tickMarginMs = 1_000
/** A renewal can be this late before a waiting process takes the writer for silent. */
const renewalMarginMs = 3_500
const timeoutMarginMs = 6_000
const electionMarginMs = 4_000
const leaseMarginMs = 2_000

function pointIntervalMs({ momentsMs }: Settings): number {
  return Math.min(momentsMs || maxIntervalMs, maxIntervalMs)
}

export function writerTimeoutMs(settings: Settings, hasPeers: boolean): number {
  return Math.max(
    pointIntervalMs(settings) + timeoutMarginMs + (hasPeers ? electionMarginMs : 0),
    (settings.leaseMs ?? 0) + leaseMarginMs,
  )
}

/** Each point is a renewal, so only an idle writer needs more. It finds a request for a handover only when it renews. */
export function renewalIntervalMs(settings: Settings): number {
  const { leaseMs = Number.POSITIVE_INFINITY } = settings
  const twoPointsMs = 2 * (pointIntervalMs(settings) + tickMarginMs)
  return Math.min(twoPointsMs, leaseMs / 3, writerTimeoutMs(settings, false) - renewalMarginMs)
}
