/** The close codes of client sockets. `ws` itself sends 1002, 1007 and 1008 for invalid frames, and 1009 for oversized ones. */
export const closeCodes = {
  badFrame: 4001,
  tooManyWaiting: 4002,
  answersNotRead: 4003,
  frameNotSent: 4004,
} as const

/** Limits on a client's frames and waiting requests. */
export const socketLimits = {
  /** Requests without an answer, and their bytes. */
  waiting: 20_000,
  waitingBytes: 32 * 1024 * 1024,
  /** Requests in a frame, and the frame's bytes. */
  inFrame: 10_000,
  frameBytes: 4 * 1024 * 1024,
  /** `rowLevels` of ../gateway/operations.ts, for clients, which must not load its schemas. */
  rowLevels: 72,
} as const

/**
 * With this header, a client asks that a commit is answered with only the list of its results. The rest of that answer
 * takes a twentieth of a leader's time to encode.
 */
export const briefAnswers = 'synod-brief-answers'

/**
 * [GW41] With this header, a client subscribes to the leaders that the node knows.
 * A report takes the place of a response, under a number that no request has.
 */
export const leaderReports = { header: 'synod-leader-reports', number: -1 } as const

/** Starts the session names of `synod/client`, which knows nothing of actors. The library and the import use other prefixes. */
export const keyValueSessionPrefix = 'c.'
