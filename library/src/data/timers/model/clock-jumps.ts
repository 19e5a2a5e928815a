/**
 * [WT28] The record of how far the wall clock has jumped in total while a group was running, in milliseconds. It exists only
 * after a jump. Each of the 16 shards has a copy, so that every group has one after a restore into any layout.
 */

export const clockJumpKeys: readonly string[] = Array.from(
  '0123456789abcdef',
  digit => `${digit}0000000~clock/#jumps`,
)

/** A smaller difference between two totals may be an error of measurement. */
export const jumpToleranceMs = 1_000

export function clockJumpsIn(read: (key: string) => unknown, keys = clockJumpKeys): number {
  return keys.map(read).find(value => typeof value === 'number') ?? 0
}
