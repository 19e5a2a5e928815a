import type { Outbox } from './actor.ts'

/** A plain object that forwards every call to `out`, for one event. A wrapper spreads it and replaces some methods. */
export function forwardingOutbox(out: Outbox): Outbox {
  return {
    ...(out.clusterVersion !== undefined && { clusterVersion: out.clusterVersion }),
    ...(out.delays && { delays: out.delays }),
    ...(out.read && { read: out.read.bind(out) }),
    ...(out.linkTimeoutMs && { linkTimeoutMs: out.linkTimeoutMs.bind(out) }),
    send: (to, message, dedupKey) => out.send(to, message, dedupKey),
    reply: (request, result) => out.reply(request, result),
    save: (key, value, options) => out.save(key, value, options),
    erase: key => out.erase(key),
    state: effect => out.state(effect),
    setTimer: (name, delayMs) => out.setTimer(name, delayMs),
    cancelTimer: name => out.cancelTimer(name),
    random: () => out.random(),
    note: (name, attributes) => out.note(name, attributes),
    concerns: (transaction, slot, step) => out.concerns?.(transaction, slot, step),
    changed: (transaction, key, before, after) => out.changed?.(transaction, key, before, after),
  }
}
