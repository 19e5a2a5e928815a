/** Password hashes and the tokens of signed-in users. */
import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'
import { sign, verify } from 'hono/jwt'
import { ApiError } from './errors.ts'

const tokenSeconds = 7 * 86_400
const derive = promisify<string, string, number, Buffer>(scrypt)

export async function hashPassword(password: string): Promise<string> {
  const salt = randomBytes(16).toString('hex')
  return `${salt}:${(await derive(password, salt, 32)).toString('hex')}`
}

export async function isPassword(password: string, passwordHash: string): Promise<boolean> {
  const [salt = '', hash = ''] = passwordHash.split(':')
  return timingSafeEqual(await derive(password, salt, 32), Buffer.from(hash, 'hex'))
}

export function tokenFor(user: string, secret: string): Promise<string> {
  return sign({ sub: user, exp: Math.floor(Date.now() / 1_000) + tokenSeconds }, secret, 'HS256')
}

/** Resolves to the key of the user, or to `''` without an `Authorization` header. */
export async function userOf(header: string | undefined, secret: string): Promise<string> {
  if (header === undefined) return ''
  try {
    return String((await verify(header.replace(/^Token /, ''), secret, 'HS256')).sub)
  } catch {
    throw new ApiError(401, 'token', 'is invalid')
  }
}
