/** What a cluster runs, by its groups. */
import type { Overview } from './overview.ts'

type Grouped = Pick<Overview, 'groups'>
const has = ({ groups }: Grouped, start: string) => Object.keys(groups).some(group => group.startsWith(start))

/** Without the shop, nothing can be ordered. */
export const hasShop = (overview: Grouped) => has(overview, 'orders.')
/** Whether the nodes are the processes of an application, and keep its actors. */
export const isApplication = (overview: Grouped) => has(overview, 'app.')
