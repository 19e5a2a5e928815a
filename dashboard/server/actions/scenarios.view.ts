/** The view `stories`: the fault scenarios, and the last run of each. */
import { z } from 'zod'
import { view } from '../views/view.ts'
import type { ScenariosView } from './scenarios.ts'

export const stories = view({
  query: z.strictObject({}),
  everyMs: 250,
  async read(_query, sources): Promise<ScenariosView> {
    return sources.scenarios.view
  },
})
