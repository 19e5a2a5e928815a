/**
 * Preloaded with `--import`. It redirects outgoing connections by `REDIRECTED_PORTS`, a JSON object. All processes then have
 * the same `members`, while each link between two of them has its own relay.
 */
import { Socket } from 'node:net'

const ports: Record<string, number> = JSON.parse(process.env.REDIRECTED_PORTS ?? '{}')

Socket.prototype.connect = new Proxy(Socket.prototype.connect, {
  apply(connect, socket, args) {
    const [options] = args.flat()
    if (options.port in ports) options.port = ports[options.port]
    return Reflect.apply(connect, socket, args)
  },
})
