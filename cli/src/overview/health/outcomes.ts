/** [OV36] Only the response to a request shows whether it took effect, so every status about failures says this. */
export const failureOutcomes =
  'A 503 means that nothing was applied. After a 504 or no response, the outcome is unknown: check before you retry.'
