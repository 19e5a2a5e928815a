/** What the simulator takes from Node's own modules, for browsers. */
export const setImmediate = (run: () => void): number => self.setTimeout(run)
export const setTimeout: typeof self.setTimeout = self.setTimeout.bind(self)
export const types = { isDate: (value: unknown): boolean => value instanceof Date }

/** The simulator compares whole histories by it, which no page does. */
export const crc32 = (): number => 0
