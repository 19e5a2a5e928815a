/** Preloaded with `--import` into the processes that run from sources. */
import { registerHooks } from 'node:module'
import { applyPatches, type Patch } from './patches.ts'

const patches: readonly Patch[] = JSON.parse(process.env.SYNOD_TEST_PATCHES ?? '')

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    if (!patches.some(({ file }) => url.endsWith(file))) return loaded
    return { ...loaded, source: applyPatches(patches, url, String(loaded.source)) }
  },
})
