/**
 * A write that has reached a leader can commit after its deadline, so no status may claim that failing requests
 * have no effect.
 */
export const failureOutcomes =
  'A 503 means that nothing was applied. After a 504 or no response, the outcome is unknown: check before you retry.'
