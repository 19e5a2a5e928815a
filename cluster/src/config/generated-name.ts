/** The name of a local cluster whose configuration has none. Only its data folder records it. */
import { randomBytes } from 'node:crypto'

export const generateName = (): string => `synod-${randomBytes(4).toString('hex')}`
export const isGeneratedName = (name: string): boolean => /^synod-[\da-f]{8}$/.test(name)
