import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'
import type { TimeScale } from '../../marks/time-scale.ts'

/** The parts of a request trace share one time axis. */
export interface PartProps {
  readonly trace: RequestTrace
  readonly scale: TimeScale
}
