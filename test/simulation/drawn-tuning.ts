/**
 * Draws limits for a log that are so small that compaction, snapshots, chunks and full windows occur within seconds.
 */
import type { Tuning } from '@synod/actors'
import type { Random } from '@synod/runtime/simulation'

export function drawTuning(random: Random): Partial<Tuning> {
  const handOverMs = random.pick([200, 1000, 3000])
  // As on the nodes of an application, or on those of a cluster.
  const isApplication = handOverMs === 1000
  const times = {
    handOverMs,
    collectMs: 20,
    slowsWhenIdle: true,
    ...(!isApplication && { lagMs: 20, spareMs: 5 }),
  }
  if (random.chance(0.6)) return { ...times, ...smallLimits(random) }
  // The defaults, with which the actors run outside a node.
  return isApplication ? { handOverMs } : times
}

function smallLimits(random: Random): Partial<Tuning> {
  const limits = drawLimits(random)
  // So leases expire, reach their cap, and are freed in several steps.
  const retention = {
    leaseMs: limits.snapshotIdleMs,
    maxRetainedSlots: 4 * limits.tailSlots,
    trimBytes: 2_000,
    maxResidentBytes: 300,
  }
  // So most flushes take several turns, and every value is a large one.
  return { ...limits, ...retention, flushSlice: 1, flushLogBytes: 1_000, voteFirstBytes: 0 }
}

function drawLimits(random: Random) {
  return {
    window: random.integer(1, 8),
    batchCommands: random.integer(1, 5),
    chunkSlots: random.integer(1, 10),
    chunkBytes: random.pick([100, 1000, 100_000]),
    tailSlots: random.integer(0, 30),
    flushSlots: random.integer(1, 40),
    flushKeys: random.integer(1, 10),
    flushMs: random.pick([50, 500, 2000]),
    candidateLagSlots: random.integer(1, 50),
    snapshotIdleMs: random.pick([500, 5000]),
    applyReads: random.pick([1, 5, 1000]),
    maxPendingBytes: random.pick([1_000, 1_000_000]),
    stagingCommitBytes: random.pick([200, 1_000_000]),
  }
}
