/**
 * [CO9, CO10, VD6, WT7] Checks a commit against the cluster version and the limits of collections before it is sent. It
 * throws `Refused`, so that a batch is split.
 */
import { defaultSessionLimits, type Operation } from '@synod/actors'
import { clusterVersions } from '@synod/runtime/host'
import { type Feature, featureVersions, supports } from '@synod/runtime/protocol'
import { Refused } from '../../client/errors.ts'
import { isTaggedRow } from '../model/actors/row-encoding.ts'
import { collectionLimits, jsonBytes, parseEntryKey } from '../model/collections/format.ts'
import type { Caller, Environment } from '../model/environment.ts'
import { needsVersionCheck } from '../model/schedules/timers.ts'

/** Returns a promise only if the commit has to wait. */
export type VersionGate = (operations: readonly Operation[], caller: Caller) => Promise<void> | undefined

const versionWaitMs = 8_000
const pollMs = 50

/** Resolves to whether the version was reached in time. */
export type VersionWait = (isReached: () => boolean, dueAt?: number) => Promise<boolean>

/** [SG29] A new member needs a few seconds to learn the cluster version. Only the first calls wait for that. */
export function versionWait(environment: Environment): VersionWait {
  let endsAt: number | undefined
  return async (isReached, dueAt = Number.POSITIVE_INFINITY) => {
    endsAt ??= environment.nowMs() + versionWaitMs
    while (!isReached()) {
      if (environment.nowMs() + 2 * pollMs >= Math.min(endsAt, dueAt)) return false
      await environment.sleep(pollMs)
    }
    return true
  }
}

export function versionGate(environment: Environment, version: () => number): VersionGate {
  const waitUntil = versionWait(environment)
  const requireFeature = async ({ dueAt }: Caller, feature: Feature, description: string): Promise<void> => {
    if (await waitUntil(() => supports(version(), feature), dueAt)) return
    const needed = featureVersions[feature]
    throw new Refused(
      'unsupported',
      0,
      `${description} need cluster version ${needed}; no changes were applied. If this member has just joined, or the upgrade was just finalized, retry. ` +
        `Otherwise upgrade all members to ${clusterVersions.find(one => one.level === needed)?.release}, and run: synod upgrade --confirm`,
    )
  }
  const gate: VersionGate = (operations, caller) => {
    if (!supports(version(), 'rangeReads') && operations.some(one => 'ranges' in one))
      return requireFeature(caller, 'rangeReads', 'queries in transactions and unique indexes')
    if (!supports(version(), 'validatedReads') && operations.some(one => 'predicate' in one))
      return requireFeature(caller, 'validatedReads', 'validated takes')
    if (
      !supports(version(), 'taggedValues') &&
      operations.some(one => one.op === 'put' && isTaggedRow(one.value))
    )
      return requireFeature(
        caller,
        'taggedValues',
        'Date and bigint values, undefined in arrays, and unpaired surrogates',
      ).then(() => gate(operations, caller))
    let bytes = 0
    for (const operation of operations) {
      if (operation.op === 'put' && parseEntryKey(operation.key) !== undefined)
        bytes += jsonBytes(operation.value)
    }
    if (bytes === 0) {
      const isEarly =
        !supports(version(), 'schedules') &&
        operations.some(one => one.op === 'put' && needsVersionCheck(one.value))
      return isEarly
        ? requireFeature(caller, 'schedules', 'dates, cron schedules and context.run')
        : undefined
    }
    if (bytes > collectionLimits.commitBytes || operations.length > defaultSessionLimits.operations) {
      throw new Refused(
        'tooLarge',
        0,
        `a transaction can have ${defaultSessionLimits.operations} actors and entries, and append ${collectionLimits.commitBytes} ` +
          'bytes; no changes were applied. Use several transactions',
      )
    }
    return supports(version(), 'collections')
      ? undefined
      : requireFeature(caller, 'collections', 'collections')
  }
  return gate
}
