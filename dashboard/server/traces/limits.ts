/** Bounds of the trace store. */
export const limits = {
  /** Of a request's body, before and after it is unpacked, unless its user chooses another size. */
  requestBytes: 64 << 20,
  /** So much more of a body that is too large is read, so that its sender sees the answer. */
  discardedBytes: 64 << 20,
  /** Of all bodies that are being read or unpacked at the same time. Two of the largest always have room. */
  waitingBytes: 128 << 20,
  /** Of a span, or of a message without its spans. As objects, it can take 100 times as much memory. */
  decodedBytes: 2 << 20,
  /** Of a file that is sent to be drawn. */
  uploadBytes: 8 << 20,
  spansPerRequest: 500_000,
  spansPerTrace: 20_000,
  /** Of a trace's spans as JSON. */
  traceBytes: 16 << 20,
  /** Attributes of a span, an event, a link, a resource or a scope. OpenTelemetry's SDKs have the same limit. */
  attributes: 128,
  eventsPerSpan: 128,
  linksPerSpan: 128,
  /** Characters of a name or a key. */
  name: 256,
  /** Characters of a value or a message. */
  text: 8_192,
  /** How deep lists and maps may be nested in an attribute. */
  depth: 8,
  /** Elements of a list or map in an attribute. */
  elements: 256,
  /** Tags of a trace that a search can find. */
  searchableTags: 4_000,
  /** Names of operations that are listed; the ones seen last are kept. */
  operations: 10_000,
  /** Traces in one answer, and its size: a search ends there. */
  answerTraces: 1_500,
  answerBytes: 16 << 20,
  /** Tags that a search may ask for. */
  askedTags: 32,
  /** How long a search may take before it answers with the traces that it has found. */
  search_ms: 5_000,
} as const
