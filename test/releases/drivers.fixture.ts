/** Validated takes, for the library of either release. */
import type * as current from '../../library/src/index.ts'

export function driverOf({ actor }: typeof current) {
  return actor({
    type: 'drivers',
    state: () => ({ zone: '' }),
    index: { zone: driver => driver.zone },
    on: { move: (driver, zone: string) => void Object.assign(driver, { zone }) },
  })
}

export interface Dispatcher {
  readonly app: Pick<current.Application, 'get' | 'transaction'>
  readonly Driver: ReturnType<typeof driverOf>
}

/** Resolves to a driver in the zone, which is `key` if there was none. `beforeCommit` runs in each attempt. */
export function hire(
  { app, Driver }: Dispatcher,
  zone: string,
  key: string,
  beforeCommit?: () => Promise<unknown>,
): Promise<string> {
  return app.transaction(async tx => {
    const found = await tx.take(Driver, 'zone', zone, { validate: true })
    await beforeCommit?.()
    if (found === undefined) await tx.get(Driver, key).move(zone)
    return found?.key ?? key
  })
}
