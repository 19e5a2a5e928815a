/** The result of a check. Only `ok` is a proof; `unknown` gives the reason why there is none. */
export type CheckVerdict = 'ok' | 'violated' | 'unknown'

export interface Finding {
  /** The property, such as `replicas` or `conservation`. */
  readonly check: string
  readonly verdict: CheckVerdict
  readonly detail: string
  /** The counterexample, or the evidence for the proof. */
  readonly evidence?: unknown
  /** Of `replicas`: their states were not compared. */
  readonly logsOnly?: true
  /** Of `conservation`: each measure of which something has come in. */
  readonly measures?: Readonly<Record<string, CheckVerdict>>
}

/** A violation outweighs a doubt, and a doubt outweighs any number of proofs. */
export function worst(findings: readonly Finding[]): CheckVerdict {
  if (findings.some(({ verdict }) => verdict === 'violated')) return 'violated'
  if (findings.length === 0 || findings.some(({ verdict }) => verdict === 'unknown')) return 'unknown'
  return 'ok'
}
