/** Derives the fields that nodes before 0.5.0 report only as text. */
import type { LinkStatus } from '@synod/runtime/host'

export function problemReasonIn(detail: string): 'stateCorrupt' | undefined {
  return detail.includes('state file is corrupt') ? 'stateCorrupt' : undefined
}

/** Recognizes only the causes that `synod status` reports. */
export function closeCauseOf({ lastCloseCause, lastClose = '' }: LinkStatus): LinkStatus['lastCloseCause'] {
  if (lastCloseCause !== undefined) return lastCloseCause
  if (lastClose?.startsWith('TLS ')) return 'tls'
  return /\bdisagree: /.test(lastClose) ? 'disagree' : undefined
}
