/** Preloaded with `--import`. Names under `.invalid` resolve to loopback if `INSIDE_CLUSTER` is set, and otherwise fail. */
import dns from 'node:dns'

const { lookup } = dns
dns.lookup = ((host: string, ...rest: unknown[]): void => {
  if (!host.endsWith('.invalid')) Reflect.apply(lookup, dns, [host, ...rest])
  else if (process.env.INSIDE_CLUSTER) Reflect.apply(lookup, dns, ['127.0.0.1', ...rest])
  else {
    const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' })
    setImmediate(rest.at(-1) as (error: Error) => void, error)
  }
}) as typeof lookup
