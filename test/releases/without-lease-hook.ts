/**
 * Preloaded into programs that run on a release. The promise hook with which 0.7.0 renews leases ends its process if the machine
 * stalls during a turn of the kernel, so a test with sagas would depend on the machine's speed. Only that hook has one function
 * for two events.
 */
import { promiseHooks } from 'node:v8'

const { createHook } = promiseHooks
promiseHooks.createHook = hooks =>
  hooks.init !== undefined && hooks.init === hooks.settled ? () => undefined : createHook(hooks)
