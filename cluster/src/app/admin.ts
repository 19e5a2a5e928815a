/** Connects an application to the admin routes and the metrics of its node. */
import type { Served } from '../node/serve.ts'
import type { Application } from './application.ts'

export function attachAdmin(calls: Served['calls'], app: Application): void {
  calls.sagas.stuck = () => app.stuck()
}
