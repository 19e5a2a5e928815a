/** The product's recovery timeouts, raised beyond the time that a case may take. */
import type { Patch } from './patches.ts'

/** Counts from the last case that passed in the same deployment. */
export const caseTimeoutMs = 120_000
/** Some timeouts are a half or a quarter of the call's deadline. */
export const deadlineMs = 600_000
export const raisedMs = 240_000

/** A global that a host sets when all groups have leaders. */
export const startedFlag = 'synodContractHasStarted'

/** By file: the names of numeric constants, or `constant.field`. */
const timeouts: Readonly<Record<string, readonly string[]>> = {
  // Claims and reservations
  'actors/src/transactions/leader/state.ts': ['claimMs', 'claimBeforeOlderMs', 'readPatienceMs'],
  'library/src/data/transactions/contended-batch.ts': ['claimTimeoutMs', 'maxSharedWaitMs'],
  'library/src/data/transactions/sequencer.ts': ['stalledMs'],
  'library/src/data/replica/choices.ts': ['lentMs'],
  // Leases and background work
  'library/src/runs/journal/journal.ts': ['leaseMs', 'definitionWaitMs'],
  'library/src/data/timers/timer-scheduler.ts': ['lateMs'],
  'library/src/application/background.ts': ['offerAfterMs'],
  'library/src/data/groups/ready-work.ts': ['presenceMs', 'resendMs.first', 'resendMs.max'],
  'library/src/data/erasure/marker.ts': ['leaseMs.first', 'leaseMs.max'],
  // Requests
  'library/src/data/store/store.ts': ['maxSharedMs', 'releaseTimeoutMs'],
  'library/src/hosts/connect/member-pool.ts': ['handshakeTimeoutMs'],
  'library/src/hosts/connect/remote-node.ts': ['firstAttemptMs'],
  'library/src/data/groups/remote/client.ts': ['travelMs'],
  'library/src/data/groups/remote/protocol.ts': ['maxQueryWaitMs'],
  'library/src/data/groups/remote/responder.ts': ['replyTimeoutMs'],
  'library/src/data/groups/remote/server.ts': ['maxChunkMs'],
  'cluster/src/client/router.ts': ['askMs'],
  'cluster/src/node/tokens/routes.ts': ['changeTimeoutMs'],
  // Failure detection. An election or a new connection would drop claims and repeat requests.
  'actors/src/replicated/log-tuning.ts': ['handOverMs'],
  'actors/src/paxos/leading.ts': ['silenceTicks'],
  'library/src/hosts/connect/stall-detector.ts': ['probeMs'],
  'cluster/src/client/connection.ts': ['silenceMs.max'],
  'runtime/src/mesh/options.ts': ['handshakeMs', 'silenceMs', 'phi'],
}

export const raisedTimeouts: readonly Patch[] = [
  ...Object.entries(timeouts).flatMap(([file, names]) =>
    names.map(name => ({
      file,
      pattern: String.raw`(?<=\b${name.replace('.', String.raw` = \{[^}]*\b`)}(?::| =) )\d[\d_]*`,
      replacement: String(raisedMs),
    })),
  ),
  // The election timeout of a follower that has heard a leader. The first election needs the others.
  {
    file: 'actors/src/paxos/election.ts',
    pattern: 'state, electionMinMs, electionMaxMs',
    replacement: `state, ${raisedMs}, ${raisedMs}`,
  },
  // Retransmission by sessions. A starting cluster reconnects, and so loses messages.
  {
    file: 'actors/src/sessions/calls.ts',
    pattern: String.raw`retryBackoffMs\(call\.silent, patience\)`,
    replacement: `(globalThis.${startedFlag} ? ${raisedMs} : $&)`,
  },
  // The acknowledgement of a new token
  {
    file: 'cluster/src/node/tokens/token-sync.ts',
    pattern: '(?<=update, )timeoutMs',
    replacement: String(raisedMs),
  },
  // A member must accept the raised timeouts of its clients.
  { file: 'library/src/hosts/join/client-service.ts', pattern: '60_000', replacement: String(deadlineMs) },
  // A worker finds a new leader only when its poll ends.
  {
    file: 'library/src/data/groups/work-offers.ts',
    pattern: 'maxQueryWaitMs(?=, resolve)',
    replacement: '1_000',
  },
]
