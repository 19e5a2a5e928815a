import { isLoopback } from './endpoint.ts'

/** [ND9] The demo shop is open only in a cluster for local experiments: on loopback, and without access settings. */
export function isShopOpen(host: string, accessToken: string | undefined, requireToken = false): boolean {
  return isLoopback(host) && accessToken === undefined && !requireToken
}
