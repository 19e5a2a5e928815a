/** A mock of an identity provider. It checks no password, and its key is public. Replace it before you deploy. */
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { LiveCaller, LiveRequest } from 'synod/strict'

function sign(payload: string): string {
  return `${payload}.${createHmac('sha256', 'mock key').update(payload).digest('base64url')}`
}

export function mockToken(user: string, lifetimeMs: number = 15 * 60_000): string {
  const caller: LiveCaller = { user, expiresAt: Date.now() + lifetimeMs }
  return sign(Buffer.from(JSON.stringify(caller)).toString('base64url'))
}

/** `serve` enforces the `expiresAt` of the result, also on an open connection. */
export function mockAuthenticate({ token = '' }: LiveRequest): LiveCaller | undefined {
  const [payload = ''] = token.split('.')
  const [given, expected] = [Buffer.from(token), Buffer.from(sign(payload))]
  if (given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined
  return JSON.parse(Buffer.from(payload, 'base64url').toString())
}
