/** Like the tests, benchmarks stay within `SYNOD_TEST_PORTS=FIRST-LAST` if it is set. */
import { freePorts as freePortsIn } from '../../cluster/src/launcher/temp-resources.ts'

/** The first of `count` consecutive free ports. */
export function freePorts(count: number): Promise<number> {
  const [min, max] = process.env.SYNOD_TEST_PORTS?.split('-').map(Number) ?? []
  return freePortsIn(count, min, max)
}
