/** `synod/playwright`: Playwright's `test`, with a local cluster and its faults. */
import { clusterProgram } from '../cli-program.ts'
import { createTest } from './fixtures.ts'

export { expect } from '@playwright/test'
export type { Cluster, ClusterNode, ClusterOptions, DelayOptions } from './types.ts'

export const test = createTest(clusterProgram)
