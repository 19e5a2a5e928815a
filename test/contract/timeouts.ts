/** [DC3] The product's recovery timeouts, raised beyond the time that a case may take. */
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
  'cluster/src/app/transactions/contended-batch.ts': ['claimTimeoutMs', 'maxSharedWaitMs'],
  'cluster/src/app/transactions/sequencer.ts': ['stalledMs'],
  'cluster/src/app/replica/choices.ts': ['lentMs'],
  // Leases and background work
  'cluster/src/app/model/sagas/journal.ts': ['leaseMs', 'definitionWaitMs'],
  'cluster/src/app/timers/timer-scheduler.ts': ['lateMs'],
  'cluster/src/app/application/background.ts': ['offerAfterMs'],
  'cluster/src/app/groups/ready-work.ts': ['presenceMs', 'resendMs.first', 'resendMs.max'],
  'cluster/src/app/erasure/marker.ts': ['leaseMs.first', 'leaseMs.max'],
  // Requests
  'cluster/src/app/store/store.ts': ['maxSharedMs', 'releaseTimeoutMs'],
  'cluster/src/app/connect/member-pool.ts': ['handshakeTimeoutMs'],
  'cluster/src/app/connect/remote-node.ts': ['firstAttemptMs'],
  'cluster/src/app/groups/remote/client.ts': ['travelMs'],
  'cluster/src/app/groups/remote/protocol.ts': ['maxQueryWaitMs'],
  'cluster/src/app/groups/remote/responder.ts': ['replyTimeoutMs'],
  'cluster/src/app/groups/remote/server.ts': ['maxChunkMs'],
  'cluster/src/client/router.ts': ['askMs'],
  'cluster/src/node/tokens/routes.ts': ['changeTimeoutMs'],
  // Learning the version of a new cluster
  // Failure detection. An election or a new connection would drop claims and repeat requests.
  'actors/src/replicated/log-tuning.ts': ['handOverMs'],
  'actors/src/paxos/leading.ts': ['silenceTicks'],
  'cluster/src/app/connect/stall-detector.ts': ['probeMs'],
  'cluster/src/client/connection.ts': ['silenceMs.most'],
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
  { file: 'cluster/src/app/join/client-service.ts', pattern: '60_000', replacement: String(deadlineMs) },
  // A worker finds a new leader only when its poll ends.
  {
    file: 'cluster/src/app/groups/work-offers.ts',
    pattern: 'maxQueryWaitMs(?=, resolve)',
    replacement: '1_000',
  },
]
