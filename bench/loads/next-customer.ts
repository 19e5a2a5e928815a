/** The next version of the import benchmark's actors, for `synod app check` and `synod app migrate`. */
import { actor } from '../../library/src/index.ts'

export const Customer = actor({
  type: 'customers',
  version: 2,
  state: () => ({ name: '', email: '', cents: 0, active: false }),
  migrations: { 2: { from: ['balance'], to: ['cents'], run: ({ balance }) => ({ cents: 100 * balance }) } },
})
