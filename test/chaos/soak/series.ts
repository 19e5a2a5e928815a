/** Finds growth in sizes that rise and fall, as a log does between two compactions. */

/** Sizes in MiB, by name. */
export type Sample = Readonly<Record<string, number>>

/** The first half is for warming up. A leak raises both the minimum and the maximum from the third quarter to the last. */
export function grownSeries(samples: readonly Sample[], slackMiB: number): string[] {
  const quarter = Math.floor(samples.length / 4)
  return Object.keys(samples[0] ?? {}).flatMap(name => {
    const sizes = samples.map(sample => sample[name] as number)
    const [before, after] = [sizes.slice(-2 * quarter, -quarter), sizes.slice(-quarter)]
    const growth = Math.min(
      Math.min(...after) - Math.min(...before),
      Math.max(...after) - Math.max(...before),
    )
    return growth > slackMiB ? `${name} grew by ${growth.toFixed(1)} MiB in the last quarter` : []
  })
}
