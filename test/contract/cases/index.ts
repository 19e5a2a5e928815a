import type { Feature } from '../case.ts'
import { calls } from './calls.ts'
import { collections } from './collections.ts'
import { context } from './context.ts'
import { counters } from './counters.ts'
import { erasure } from './erasure.ts'
import { predicates } from './predicates.ts'
import { queries } from './queries.ts'
import { sagas } from './sagas.ts'
import { store } from './store.ts'
import { timers } from './timers.ts'
import { transactions } from './transactions.ts'
import { validated } from './validated.ts'
import { watch } from './watch.ts'
import { workflows } from './workflows.ts'

export const features: Readonly<Record<string, Feature>> = {
  calls,
  collections,
  context,
  counters,
  erasure,
  predicates,
  queries,
  sagas,
  store,
  timers,
  transactions,
  validated,
  watch,
  workflows,
}
